using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

/// <summary>A leads, and the other replicas hear it. All times are those of a fake clock.</summary>
public sealed class LateAnswerTests : IDisposable
{
    private static readonly ShardId Shard = new("orders", 0);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly WriteResult Done = new Applied(new(9));
    private static readonly byte[] Key = [1];

    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private Func<string, WriteRequest, Task<WriteResult>?> writeUnbatched = static (_, _) => null;
    private DatacenterId leader = A;
    private bool isHeard = true;

    public LateAnswerTests()
    {
        // Batches leave on the thread pool, which the fake clock would outrun.
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance)
        {
            WriteHere = (replica, write) => writeUnbatched(replica, write),
        };
        world.Status = _ =>
            Task.FromResult(new ReplicaStatus("", "", "running", "", "Follower", 2, leader, 0, 0, 0, 1) { HearsLeader = isHeard });
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task Copies_follow_at_doubling_intervals_and_the_answer_to_the_first_still_counts()
    {
        var start = time.GetTimestamp();
        var sentAt = new List<double>();
        writeUnbatched = (_, write) =>
        {
            sentAt.Add(Math.Round(time.GetElapsedTime(start).TotalSeconds));
            return sentAt.Count == 1 && write.Timeout.TotalSeconds > 7 ? AfterAsync(7, Done) : Never<WriteResult>();
        };

        Assert.Equal(Done, await PutAsync());
        Assert.Equal([0, 1, 3, 6], sentAt);
    }

    [Theory]
    [InlineData(RejectionReason.QuotaExceeded)]
    [InlineData(RejectionReason.SessionExpired)]
    [InlineData(RejectionReason.Overloaded)]
    [InlineData(RejectionReason.NotLeader)]
    public async Task The_refusal_of_a_copy_says_nothing_about_an_open_attempt(RejectionReason reason)
    {
        var copies = 0;
        var refusal = Task.FromResult<WriteResult>(new Rejected(reason, ""));
        writeUnbatched = (_, _) => ++copies == 1 ? AfterAsync(2, Done) : refusal;
        Assert.Equal(Done, await PutAsync());

        copies = 0;
        writeUnbatched = (_, _) => ++copies == 1 ? Never<WriteResult>() : refusal;
        Assert.IsType<Unknown>(await PutAsync());
    }

    [Theory]
    [InlineData(true, "a")]
    [InlineData(false, "ab")]
    public async Task A_large_value_goes_to_its_leader_once_and_to_a_follower_only_to_wake_it(bool hearsLeader, string receivers)
    {
        isHeard = hearsLeader;
        world.Write = (at, _) =>
            at == A ? AfterAsync(6, Done) : Task.FromResult<WriteResult>(new Rejected(RejectionReason.NotLeader, "", A));

        Assert.Equal(Done, await PutAsync(ReplicaCall.LargeWriteBytes));
        Assert.Equal(receivers, string.Concat(world.Writes.Select(static write => write.At)));
    }

    [Fact]
    public async Task A_large_value_is_not_sent_to_a_follower_that_stops_answering_inquiries()
    {
        using var silence = time.CreateTimer(_ => world.Status = _ => Never<ReplicaStatus>(), null, TimeSpan.FromSeconds(1), TimeSpan.Zero);
        world.Write = (at, _) => at == A ? AfterAsync(6, Done) : Never<WriteResult>();

        Assert.Equal(Done, await PutAsync(ReplicaCall.LargeWriteBytes));
        Assert.Equal(A, Assert.Single(world.Writes).At);
    }

    [Fact]
    public async Task A_write_takes_a_new_route_to_its_leader_at_once()
    {
        using var relay = new CancellationTokenSource();
        using var change = time.CreateTimer(_ => world.Lost[A] = relay.Token, null, TimeSpan.FromSeconds(1.5), TimeSpan.Zero);
        world.Write = (_, _) => world.Writes.Count == 1 ? Never<WriteResult>() : Task.FromResult(Done);
        var start = time.GetTimestamp();

        Assert.Equal(Done, await PutAsync(ReplicaCall.LargeWriteBytes));
        Assert.Equal([A, A], world.Writes.Select(static write => write.At));
        Assert.InRange(time.GetElapsedTime(start).TotalSeconds, 1.5, 1.6);
    }

    [Fact]
    public async Task A_former_leaders_answer_counts_while_its_successor_is_silent()
    {
        leader = C;
        world.Write = (at, _) => at == A ? AfterAsync(3, Done) : Never<WriteResult>();

        Assert.Equal(Done, await PutAsync(ReplicaCall.LargeWriteBytes));
        Assert.Equal([A, C], world.Writes.Select(static write => write.At));
    }

    [Fact]
    public async Task Slow_sessions_and_reads_succeed()
    {
        world.Open = _ => AfterAsync(3, new OpenSessionReply(new(7), Done));
        world.Scan = (_, _, _) => AfterAsync(3, new ScanReply([], false, null));

        Assert.IsType<Applied>(await PutAsync());
        var (page, _) = await time.DriveAsync(() => router.ScanAsync(Shard, world.Places, new(default, null, 1, default), Timeout));
        Assert.Null(page.Rejection);
    }

    [Fact]
    public async Task After_a_slow_write_concurrent_writes_to_another_shard_find_open_sessions()
    {
        Task<WriteResult> PutElsewhereAsync() => router.WriteAsync(new("orders", 1), world.Places, new PutOperation(Key, Key), Timeout);
        await PutElsewhereAsync();
        writeUnbatched = (_, _) => AfterAsync(2, Done);
        await PutAsync();
        world.Open = static _ => Never<OpenSessionReply>();

        var (results, _) = await time.DriveAsync(() => Task.WhenAll(PutElsewhereAsync(), PutElsewhereAsync(), PutElsewhereAsync()));

        Assert.Equal([Done, Done, Done], results);
    }

    [Fact]
    public async Task A_get_leaves_a_slow_follower_for_the_leader_and_the_next_one_avoids_it()
    {
        using var known = await KnownLeader.CreateAsync(65);
        known.World.Read = static (at, _) => at == A ? Never<ReadResult>() : Task.FromResult<ReadResult>(new ReadServed(null));

        var (_, took) = await known.Time.DriveAsync(() => known.GetAsync());
        await known.Time.DriveAsync(() => known.GetAsync());

        Assert.InRange(took.TotalMilliseconds, 200, 220);
        Assert.Equal([A, C, C], known.World.Reads);
    }

    [Fact]
    public async Task A_slow_register_read_also_goes_to_another_silo_and_the_first_answer_counts()
    {
        var registers = new RegisterRouter(world, new(time), time, CancellationToken.None);
        world.Read = (at, _) => AfterAsync<ReadResult>(5, new ReadServed(null, Datacenter: at));

        var (read, _) = await time.DriveAsync(() => registers.ReadAsync(new("flags", 1, []), Key, new(time, Timeout), default));

        Assert.Equal(A, Assert.IsType<ReadServed>(read).Datacenter);
        Assert.Equal([A, B], world.Reads);
    }

    [Fact]
    public async Task A_register_write_without_an_answer_is_never_sent_again()
    {
        var registers = new RegisterRouter(world, new(time), time, CancellationToken.None);
        world.Write = static (_, _) => Never<WriteResult>();

        var (result, _) = await time.DriveAsync(
            () => registers.WriteAsync(new("flags", 1, []), new PutOperation(Key, Key), new(time, Timeout), default));

        Assert.IsType<Unknown>(result);
        Assert.Single(world.Writes);
    }

    private async Task<T> AfterAsync<T>(double seconds, T result)
    {
        await Task.Delay(TimeSpan.FromSeconds(seconds), time);
        return result;
    }

    private async Task<WriteResult> PutAsync(int bytes = 1) =>
        (await time.DriveAsync(() => router.WriteAsync(Shard, world.Places, new PutOperation(Key, new byte[bytes]), Timeout))).Result;
}
