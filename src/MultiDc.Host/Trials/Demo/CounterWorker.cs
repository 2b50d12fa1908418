using MultiDc.Client;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Demo;

/// <summary>
/// Increments a counter by compare-and-set, while clients in other datacenters do the same. The value contains the total and the share of
/// every datacenter, such as <c>7 dc1=3 dc2=4</c>. So after an unknown outcome, the value shows whether the increment happened.
/// </summary>
internal sealed class CounterWorker(HistoryRecorder recorder, IMultiDcClient client, string datacenter, string key)
{
    private readonly RecordedClient worker = recorder.NewClient(client, TimeSpan.FromSeconds(5));

    /// <summary>The number of increments that have certainly happened.</summary>
    public int Done { get; private set; }

    public async Task RunAsync(int increments, CancellationToken stop)
    {
        while (Done < increments && !stop.IsCancellationRequested)
        {
            if (await worker.GetAsync(key) is not ReadServed read)
            {
                continue;
            }

            var present = read.Entry?.ValueText();
            var shares = Parse(present);
            if (shares.GetValueOrDefault(datacenter) > Done)
            {
                // The increment with the unknown outcome has happened.
                Done++;
                continue;
            }

            shares[datacenter] = Done + 1;
            Done += await worker.CompareAndSetAsync(key, present, Format(shares)) is Applied ? 1 : 0;
        }
    }

    /// <summary>Reads the total from a value.</summary>
    public static int TotalOf(string? value) => value is null ? 0 : int.Parse(value.AsSpan(0, value.IndexOf(' ')));

    private static SortedDictionary<string, int> Parse(string? value)
    {
        var shares = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var share in value?.Split(' ').Skip(1) ?? [])
        {
            var parts = share.Split('=');
            shares[parts[0]] = int.Parse(parts[1]);
        }

        return shares;
    }

    private static string Format(SortedDictionary<string, int> shares) =>
        $"{shares.Values.Sum()} {string.Join(' ', shares.Select(static s => $"{s.Key}={s.Value}"))}";
}
