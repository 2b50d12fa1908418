using MultiDc.Client;
using MultiDc.Trials.Launching;

namespace MultiDc.Upgrade.Tests;

/// <summary>
/// Passes a stream from one release to another. The first leaves three undelivered events, which fill the stream, so that three more stay
/// in a grain's outbox. The next must deliver all six to both subscribers, once and in order.
/// </summary>
internal sealed class StreamBacklog(ThreeDatacenters system, string keyspace)
{
    private const int PendingEntries = 3;

    private int published;

    /// <summary>Subscribes, and leaves the first backlog.</summary>
    public async Task BeginAsync(Release release)
    {
        await using var silo = Start(release);
        await ExecuteAsync(silo, "subscribe");
        await LeaveBacklogAsync(silo);
    }

    /// <summary>Delivers the backlog of the previous process, and leaves another.</summary>
    public async Task TakeOverAsync(Release release)
    {
        Assert.Equal(PendingEntries, await CountOutboxAsync());
        await using var silo = Start(release);

        // Nothing calls the stream or the sender, so the silo must find the work in the store.
        await RequireAllDeliveredAsync(silo);
        await LeaveBacklogAsync(silo);
    }

    /// <summary>Sends a command to the program's <c>StreamSilo</c>, and returns its result.</summary>
    public static async Task<string> ExecuteAsync(RunningProcess silo, string command)
    {
        silo.WriteLine(command);
        return (await silo.WaitForLineAsync($"{command}\t")).Split('\t')[1];
    }

    private static string BothReceived(int count)
    {
        var numbers = string.Join(' ', Enumerable.Range(1, count));
        return $"{numbers}; {numbers}";
    }

    private async Task LeaveBacklogAsync(RunningProcess silo)
    {
        await ExecuteAsync(silo, $"outbox {++published}");
        await RequireAllDeliveredAsync(silo);
        var delivered = published;

        await ExecuteAsync(silo, "hold");
        await ExecuteAsync(silo, $"publish {++published}");
        await ExecuteAsync(silo, $"publish {++published}");
        await ExecuteAsync(silo, $"fill {++published}");
        for (var entry = 0; entry < PendingEntries; entry++)
        {
            await ExecuteAsync(silo, $"outbox {++published}");
        }

        Assert.Equal(BothReceived(delivered), await ExecuteAsync(silo, "received"));
        await TwoPrograms.FinishAsync(silo);
        Assert.Equal(PendingEntries, await CountOutboxAsync());
    }

    private async Task RequireAllDeliveredAsync(RunningProcess silo)
    {
        await Until.SeenAsync(() => ExecuteAsync(silo, "received"), received => received == BothReceived(published));
        await Until.SeenAsync(CountOutboxAsync, static count => count == 0);
    }

    private async Task<int> CountOutboxAsync()
    {
        var client = await system.ClientAsync("dc2");
        return await client.ScanAsync(keyspace, "post/streams/outbox/").CountAsync();
    }

    private RunningProcess Start(Release release) =>
        release.Program("streams", system.ClientConfigurationOf("dc1"), keyspace, $"{LoopbackPorts.Find(1)[0]}").Start();
}
