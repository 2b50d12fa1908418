using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Tests.Bulk;

public sealed class AppendQueuesTests
{
    private const int Limit = 10_000;

    private static readonly TimeSpan Later = TimeSpan.FromMinutes(1);

    private readonly OutboxBudget budget = new(80_000, outboxes: 1);
    private readonly AppendQueues queues;

    public AppendQueuesTests() => queues = new(budget, firstFrameId: 7);

    [Fact]
    public void Bulk_appends_wait_for_the_light_ones_of_their_keyspace()
    {
        queues.AddLight("a", Limit);
        Assert.True(queues.IsBulk("a", 1, Limit, default));
        Assert.False(queues.IsBulk("b", 1, Limit, default));
        Add("a", 0, index: 1);
        Add("b", 0, index: 1);
        Assert.Equal(["b/0:1"], TakeAll().Select(Describe));
        queues.SettleLight(queues.LastTicket);
        Assert.Equal(["a/0:1"], TakeAll().Select(Describe));
    }

    [Fact]
    public void A_keyspace_stays_bulk_until_its_appends_are_confirmed()
    {
        Add("a", 0, index: 1);
        var taken = Assert.Single(TakeAll());
        Assert.True(queues.IsBulk("a", 1, Limit, Later));
        queues.Settle(taken, isLost: false, Later);
        Assert.False(queues.IsBulk("a", 1, Limit, Later));
        Assert.True(queues.HasQueued(Follower("a", 0), Later));
        Assert.False(queues.HasQueued(Follower("a", 0), 2 * Later));
    }

    [Fact]
    public void Keyspaces_and_their_shards_take_turns_piece_by_piece()
    {
        Add("a", 0, index: 1, bytes: 3000);
        Add("a", 1, index: 1);
        Add("b", 0, index: 1);
        Assert.Equal(["a/0:1", "b/0:1", "a/1:1", "a/0:1", "a/0:1"], TakeAll(1000).Select(Describe));
    }

    [Fact]
    public void A_leader_that_starts_again_replaces_its_waiting_appends()
    {
        Add("a", 0, index: 5);
        Add("a", 0, index: 6);
        Add("a", 0, index: 3);
        Assert.Equal(["a/0:3"], TakeAll().Select(Describe));
    }

    [Fact]
    public void A_full_queue_leaves_memory_for_heartbeats_and_drops_what_would_be_rejected()
    {
        Assert.True(Add("a", 0, index: 1, bytes: 60_000));
        Assert.False(Add("a", 0, index: 2, bytes: 15_000));
        Assert.False(Add("a", 0, index: 3));
        Assert.True(budget.TryTake(15_000, 0));
    }

    [Fact]
    public void A_lost_piece_frees_the_memory_of_everything_behind_it()
    {
        Add("a", 0, index: 1, bytes: 3000);
        Add("a", 0, index: 2);
        Assert.True(queues.TryTake(1000, out var taken));
        queues.Settle(taken, isLost: true, default);
        Assert.False(queues.HasQueued(Follower("a", 0), default));
        Assert.True(budget.TryTake(80_000, 0));
    }

    private static ReplicaAddress Follower(string keyspace, int shard) => new(new(keyspace, shard), new DatacenterId("west"));

    // The epoch carries the index, so that a piece shows to which append it belongs.
    private static string Describe(AppendQueues.Taken taken) => $"{taken.Frame.Shard}:{taken.Frame.Epoch}";

    private bool Add(string keyspace, int shard, ulong index, int bytes = 100)
    {
        var entry = new LogEntry(new(new(1), new(index)), EntryKind.Command, default);
        return queues.TryAddBulk(
            Follower(keyspace, shard), new(new(1), new(2), new(1), new(new(1), new(index - 1)), [entry], default),
            new ReplicaFrame(new(keyspace, shard), new("east"), Guid.Empty, index, Guid.Empty, new byte[bytes]));
    }

    private List<AppendQueues.Taken> TakeAll(int maxBytes = int.MaxValue)
    {
        var all = new List<AppendQueues.Taken>();
        while (queues.TryTake(maxBytes, out var taken))
        {
            all.Add(taken);
        }

        return all;
    }
}
