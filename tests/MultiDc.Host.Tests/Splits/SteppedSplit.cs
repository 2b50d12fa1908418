using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Splits;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Tests.Splits;

/// <summary>Makes one call after the other, and lets the test act before a shard gets a kind of step for the first time.</summary>
internal sealed class SteppedSplit(ISplitCalls calls, Func<SplitStep, int, Task> beforeFirst) : ISplitCalls
{
    private readonly HashSet<(SplitStep, int)> seen = [];
    private Task<SplitReply?> last = Task.FromResult<SplitReply?>(null);

    /// <summary>The silo then drives no split by itself.</summary>
    public static void RemoveKeeper(IServiceCollection silo) =>
        silo.Remove(silo.Single(static one => !one.IsKeyedService && one.ImplementationType == typeof(SplitKeeper)));

    /// <summary>Splits a keyspace into four shards, from the last silo.</summary>
    public static async Task DriveAsync(MultiDcTestCluster cluster, string name, Func<SplitStep, int, Task> beforeFirst)
    {
        Assert.Null((await cluster.Client.SplitKeyspaceAsync(name, new() { ShardCount = 4 })).Failure);
        var calls = cluster.Silos[^1].Services.GetRequiredService<RoutedSplitCalls>();
        var driver = new SplitDriver(new SteppedSplit(calls, beforeFirst), TimeProvider.System);
        await SplitSteps.UntilAsync("the end of the split", async () => await driver.StepAsync(name) is null
            && (await cluster.Client.UntilAsync(name, static _ => true)).Split?.Phase is null or SplitPhase.Retired);
    }

    public Task<SplitReply?> AskAsync(KeyspaceDescriptor group, int shard, SplitRequest request, TimeSpan timeout)
    {
        lock (seen)
        {
            return last = AskAfterAsync(last);
        }

        async Task<SplitReply?> AskAfterAsync(Task earlier)
        {
            await earlier;
            if (!request.Command.IsEmpty && KeyValueCommandCodec.Decode(request.Command) is Server.StateMachine.SplitCommand command
                && seen.Add((command.Step, shard)))
            {
                await beforeFirst(command.Step, shard);
            }

            return await calls.AskAsync(group, shard, request, timeout);
        }
    }

    public Task<RingSnapshot?> ChangeRingAsync(Func<RingSnapshot, RingSnapshot> change) => calls.ChangeRingAsync(change);

    public Task TellRingAsync(RingSnapshot ring) => calls.TellRingAsync(ring);

    public Task PaceAsync(long bytes, TimeSpan took) => Task.CompletedTask;
}
