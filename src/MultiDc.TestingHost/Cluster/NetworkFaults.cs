using System.Collections.Concurrent;

namespace MultiDc.TestingHost.Cluster;

/// <summary>Which connections between datacenters are cut or slow.</summary>
internal sealed class NetworkFaults
{
    private readonly ConcurrentDictionary<(DatacenterId From, DatacenterId To), bool> cuts = new();
    private readonly ConcurrentDictionary<(DatacenterId From, DatacenterId To), TimeSpan> delays = new();

    public void Cut(DatacenterId one, DatacenterId other) => cuts[(one, other)] = cuts[(other, one)] = one != other;

    public void Delay(DatacenterId one, DatacenterId other, TimeSpan oneWay) => delays[(one, other)] = delays[(other, one)] = oneWay;

    public void Heal()
    {
        cuts.Clear();
        delays.Clear();
    }

    public bool IsCut(DatacenterId from, DatacenterId to) => cuts.GetValueOrDefault((from, to));

    public int CountCuts(DatacenterId from) => cuts.Count(cut => cut.Value && cut.Key.From == from);

    /// <summary>Takes as long as a message does. False if it is lost.</summary>
    public async ValueTask<bool> TravelAsync(DatacenterId from, DatacenterId to)
    {
        if (delays.TryGetValue((from, to), out var delay))
        {
            await Task.Delay(delay);
        }

        return !IsCut(from, to);
    }
}
