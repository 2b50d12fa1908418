using MultiDc.Client;
using MultiDc.TestingHost;

namespace MultiDc.Testing.Cluster;

/// <summary>Checks that a watch token outlives a rolling restart.</summary>
public static class RollingRestart
{
    private const int Changes = 3_000;
    private const int Writers = 50;

    /// <summary>Takes a token, makes 3,000 changes, restarts each datacenter in turn, and resumes from the token.</summary>
    /// <param name="cluster">A cluster in which all replicas run.</param>
    /// <param name="stop">Stops the silos of a datacenter.</param>
    public static async Task RequireAllChangesAsync(MultiDcTestCluster cluster, Func<string, Task> stop)
    {
        var prefix = $"{Guid.NewGuid():N}/";
        using var patience = new CancellationTokenSource(5 * MultiDcTestCluster.Patience);
        var token = (await Watch(WatchStart.Now).FirstAsync(patience.Token)).Token;
        var written = await Task.WhenAll(Enumerable.Range(0, Writers).Select(WriteAsync));
        foreach (var datacenter in cluster.Options.Datacenters)
        {
            await stop(datacenter);
            await cluster.RestartAsync(datacenter);
            await cluster.WaitUntilAllRunAsync();
        }

        var told = await Watch(WatchStart.After(token))
            .SelectMany(static batch => batch.Events, static (batch, change) => Describe(change.KeyText(), batch.Revision))
            .Take(Changes).ToListAsync(patience.Token);
        Assert.Equal(written.SelectMany(static changes => changes).Order(), told.Order());

        IAsyncEnumerable<WatchBatch> Watch(WatchStart start) => cluster.Client.WatchPrefixAsync("default", prefix, start);

        async Task<List<string>> WriteAsync(int writer)
        {
            var changes = new List<string>();
            for (var i = 0; i < Changes / Writers; i++)
            {
                var key = $"{prefix}{writer}/{i % 10}";
                var result = await cluster.Client.PutAsync("default", key, $"{i}", MultiDcTestCluster.Patience);
                changes.Add(Describe(key, Assert.IsType<Applied>(result).Revision));
            }

            return changes;
        }
    }

    /// <summary>Stops the silos of a datacenter gracefully.</summary>
    public static Task StopAsync(MultiDcTestCluster cluster, string datacenter) =>
        Task.WhenAll(cluster.Silos.Where(silo => silo.Datacenter.Value == datacenter).Select(static silo => silo.StopAsync()));

    private static string Describe(string key, Revision revision) => $"{key} at {revision}";
}
