namespace MultiDc.Server.Tests.Cluster;

/// <summary>
/// Lends a <see cref="BriefCluster"/> to one test of a class after the other. It keeps only one, because idle silos cost processor time.
/// So use <see cref="TestOrder"/>, and write tests with the same options together. Each needs keys or a keyspace of its own.
/// </summary>
public sealed class ClusterLender : IAsyncLifetime
{
    private MultiDcTestCluster? cluster;
    private MultiDcTestClusterOptions? startedWith;
    private bool isReturned;

    /// <summary>A cluster in which all replicas run. It is new unless the last test has returned one with these options.</summary>
    public async Task<MultiDcTestCluster> BorrowAsync(MultiDcTestClusterOptions options)
    {
        var returned = isReturned && options == startedWith ? cluster : null;
        (isReturned, startedWith) = (false, options);
        if (returned is null)
        {
            await DisposeAsync();
        }
        else
        {
            returned.Heal();
            returned.Raft.Heal();
            await Task.WhenAll(options.Datacenters.Select(returned.RestartAsync));
        }

        cluster = returned ?? await BriefCluster.StartAsync(options);
        await cluster.WaitUntilAllRunAsync();
        return cluster;
    }

    /// <summary>The last line of a test that has only killed, cut and restarted. So a test that fails passes no cluster on.</summary>
    public void Return() => isReturned = true;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => cluster?.DisposeAsync().AsTask() ?? Task.CompletedTask;
}
