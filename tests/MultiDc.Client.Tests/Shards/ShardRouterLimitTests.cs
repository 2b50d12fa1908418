using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

/// <summary>Writes that wait for a session neither keep reads out nor count as load that the shard answers promptly.</summary>
public sealed class ShardRouterLimitTests : IDisposable
{
    private static readonly ShardId Shard = new("orders", 3);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouterOptions options = new()
    {
        MinConcurrentRequestsPerShard = 1,
        MaxConcurrentRequestsPerShard = 10,
        MaxConcurrentWritesPerShard = 1,
        MaxWaitingRequestsPerShard = 20,
    };

    private readonly ShardRouter router;

    public ShardRouterLimitTests() => router = new(world, options, time, static () => 0.5, NullLogger<ShardRouter>.Instance);

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task Writes_that_wait_for_a_session_do_not_keep_reads_out()
    {
        DrivenTime.Begin();
        var answer = new TaskCompletionSource<WriteResult>();
        world.Write = (_, _) => answer.Task;
        Task<WriteResult>[] writes = [.. Enumerable.Range(0, 15).Select(_ => WriteAsync())];
        Assert.IsType<ReadServed>(await Soon(ReadAsync()));
        Assert.Single(world.Writes);

        // Each of them gets its turn.
        answer.SetResult(new Applied(new(1)));
        Assert.All(await Soon(Task.WhenAll(writes)), static result => Assert.IsType<Applied>(result));
        Assert.Single(world.Opens);
    }

    [Fact]
    public async Task Writes_that_wait_for_a_session_do_not_raise_the_limit_of_requests_in_progress()
    {
        DrivenTime.Begin();

        // An overloaded replica lowers the limit to 1.
        world.Read = static (_, _) => Task.FromResult<ReadResult>(new ReadRejected(RejectionReason.Overloaded, ""));
        await time.DriveAsync(ReadAsync);

        // One write after the other is answered promptly. That shows nothing about several requests at the same time.
        var answer = new TaskCompletionSource<WriteResult>();
        world.Write = (_, _) => answer.Task;
        Task<WriteResult>[] writes = [.. Enumerable.Range(0, 15).Select(_ => WriteAsync())];
        answer.SetResult(new Applied(new(1)));
        Assert.All(await Soon(Task.WhenAll(writes)), static result => Assert.IsType<Applied>(result));

        var inProgress = 0;
        world.Scan = (_, _, _) =>
        {
            inProgress++;
            return Never<ScanReply>();
        };
        for (var i = 0; i < 10; i++)
        {
            _ = router.ScanAsync(Shard, world.Places, new(default, null, 1, default), Patience);
        }

        Assert.Equal(2, inProgress);
    }

    [Fact]
    public async Task Renewals_and_requests_with_priority_pass_a_full_queue_and_tell_the_replica()
    {
        DrivenTime.Begin();
        var key = "k"u8.ToArray();
        world.Write = (_, write) => write.HasPriority ? Task.FromResult<WriteResult>(new Applied(new(1))) : Never<WriteResult>();
        world.Scan = (_, _, scan) => scan.HasPriority ? Task.FromResult(new ScanReply([], false, null)) : Never<ScanReply>();
        world.Read = (_, read) => read.HasPriority ? Task.FromResult<ReadResult>(new ReadServed(null)) : Never<ReadResult>();
        var page = new ScanRequest(default, null, 1, default);
        for (var i = 0; i < 40; i++)
        {
            _ = WriteAsync();
            _ = router.ScanAsync(Shard, world.Places, page, Patience);
        }

        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(await Soon(WriteAsync())).Reason);
        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<ReadRejected>(await Soon(ReadAsync())).Reason);
        Assert.IsType<Applied>(await Soon(router.WriteAsync(Shard, world.Places, new KeepAliveOperation(key, [new(1)]), Patience)));
        Assert.IsType<Applied>(await Soon(router.WriteAsync(Shard, world.Places, new PutOperation(key, key), Patience, true, default)));
        Assert.IsType<ReadServed>(await Soon(router.ReadAsync(Shard, world.Places, key, Patience, true, default)));
        Assert.Null((await Soon(router.ScanAsync(Shard, world.Places, page with { HasPriority = true }, Patience))).Rejection);

        // The renewal keeps its session for later renewals, so the put opens another.
        Assert.Equal(2, world.OpensWithPriority);
    }

    private static Task<T> Soon<T>(Task<T> task) => task.WaitAsync(TimeSpan.FromMinutes(2));

    private Task<ReadResult> ReadAsync() => router.ReadAsync(Shard, world.Places, "k"u8.ToArray(), Patience);

    private Task<WriteResult> WriteAsync() =>
        router.WriteAsync(Shard, world.Places, new PutOperation("k"u8.ToArray(), "v"u8.ToArray()), Patience);
}
