using MultiDc.Client;
using MultiDc.Raft;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>Writes to watched keys, each value once.</summary>
internal sealed class ToldWriter(IMultiDcClient client, string prefix, string name, int shards, TimeProvider time)
{
    private const int Keys = 40;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly List<ToldWrite> writes = [];

    /// <summary>The writes that happened, or may have.</summary>
    public IReadOnlyList<ToldWrite> Writes => writes;

    public async Task RunAsync(ulong seed, CancellationToken stop)
    {
        var random = new SeededRandomSource(seed);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var (key, value) = ($"{prefix}/{name}-{random.Next(0, Keys)}", $"{name}-{i}");
            switch (await client.PutAsync(DrillWorkload.Keyspace, key, value, Timeout, CancellationToken.None))
            {
                case Applied applied:
                    writes.Add(new(Pauses.ShardOf(key, shards), $"{key} ={value}", applied.Revision.Value));
                    break;
                case Unknown:
                    writes.Add(new(Pauses.ShardOf(key, shards), $"{key} ={value}", null));
                    break;
            }

            await Task.Delay(Pause, time, CancellationToken.None);
        }
    }
}
