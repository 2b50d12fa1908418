using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace MultiDc.Bank;

// The cached reads of "multidc drill grains".
internal sealed partial class Callers
{
    // A name selects this load, because the program of the previous release may reject a new order.
    private const string BankWithPrices = "bank-with-prices";

    // Nothing is cached for a second after a write, so all clusters together change a price only every few seconds.
    private const int ReadsPerPriceChange = 80;

    /// <summary>Records each cache hit of this process as a call of the kind "hit", until the result is disposed.</summary>
    public IDisposable RecordHits()
    {
        var listener = new MeterListener
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument.Name == "multidc.orleans.global.cache.reads")
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) =>
        {
            if (tags is [{ Value: "hit" }])
            {
                var number = Interlocked.Increment(ref lastNumber);
                var now = Stopwatch.GetTimestamp();
                events.Write($"{number} {now} hit  \n{number} {now} \n");
            }
        });
        listener.Start();
        return listener;
    }

    private IEnumerable<Func<Task>> PriceSteps(string bank) =>
        bank == BankWithPrices ? homes.Select(home => (Func<Task>)(() => ReadPriceAsync($"{home}/price"))) : [];

    private async Task ReadPriceAsync(string key)
    {
        var price = grains.GetGrain<IPriceGrain>(key);
        var seen = await RecordAsync("cached-get", key, "", price.GetAsync);
        if (Random.Shared.Next(ReadsPerPriceChange) == 0)
        {
            await RecordAsync("increment", key, $"{seen}", () => price.IncrementAsync(seen));
        }
    }
}
