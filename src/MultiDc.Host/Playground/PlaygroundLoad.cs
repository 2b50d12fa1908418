using System.Globalization;
using MultiDc.Client;

namespace MultiDc.Host.Playground;

/// <summary>Raises counters, about a hundred times a second, and reads every write back. It needs no more space when it runs on.</summary>
internal sealed class PlaygroundLoad(IMultiDcClient client, TimeProvider time)
{
    public const string Keyspace = "load";
    public const int Counters = 24;

    /// <summary>Between a write and its read. So a kill falls between the two for nearly every counter.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    // After a stop, a counter is read again after this many pauses. So a later loss shows too.
    private const int IdleTurns = 20;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly CounterLedger[] ledgers = [.. Enumerable.Range(0, Counters).Select(static _ => new CounterLedger())];
    private volatile bool isRunning;

    /// <summary>Whether it writes. After a stop, it still reads back what it has written.</summary>
    public bool IsRunning
    {
        get => isRunning;
        set => isRunning = value;
    }

    public LoadCounts Counts => ledgers.Aggregate(new LoadCounts(), static (sum, ledger) => sum + ledger.Counts);

    /// <summary>Runs until it is cancelled.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(ledgers.Select((ledger, i) => CountAsync($"counter/{i}", ledger, stop)));

    private async Task CountAsync(string key, CounterLedger ledger, CancellationToken stop)
    {
        for (var turn = 0L; ; turn++)
        {
            await Task.Delay(Pause * (0.5 + Random.Shared.NextDouble()), time, stop);
            var isDue = IsRunning || ledger.IsUnread || (ledger.Counts.Acknowledged > 0 && turn % IdleTurns == 0);
            if (isDue && await client.GetAsync(Keyspace, key, ReadLevel.Linearizable, Timeout, stop) is ReadServed { Entry: var entry })
            {
                // Whatever else somebody has put there counts as 0.
                var value = uint.TryParse(entry?.ValueText(), CultureInfo.InvariantCulture, out var number) ? number : 0L;
                ledger.Read(value);
                if (IsRunning)
                {
                    var result = await client.CompareAndSetAsync(Keyspace, key, entry?.ValueText(), $"{value + 1}", Timeout, stop);
                    ledger.Wrote(value + 1, result is Applied);
                }
            }
        }
    }
}
