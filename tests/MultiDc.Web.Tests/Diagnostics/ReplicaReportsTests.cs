using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Web.Tests.Diagnostics;

public sealed class ReplicaReportsTests
{
    private readonly LocalReplicas locals = new();
    private readonly ReplicaReports reports;
    private readonly Replica[] replicas = [new(0), new(1), new(2)];

    public ReplicaReportsTests()
    {
        reports = new(locals);
        foreach (var replica in replicas)
        {
            locals.Add(replica.Address, replica);
        }
    }

    [Fact]
    public void Who_asks_again_gets_what_has_changed_and_still_knows_all()
    {
        var first = reports.Since([]);
        Assert.Equal((true, 3), (first.IsWhole, first.Replicas.Length));

        var idle = reports.Since([first.Mark]);
        Assert.Empty(idle.Replicas);
        Assert.True(idle.After(first).Replicas == first.Replicas, "the list is another one");

        replicas[1].Commit = 8;
        var busy = reports.Since([new(Guid.NewGuid(), 99), idle.Mark]);
        Assert.Equal([1], busy.Replicas.Select(static one => one.Shard));
        Assert.Equal(
            [(0, 7ul), (1, 8), (2, 7)],
            busy.After(idle.After(first)).Replicas.OrderBy(static one => one.Shard).Select(static one => (one.Shard, one.Commit)));

        // Whoever has missed an answer gets all that has changed since his last one.
        Assert.Equal([1], reports.Since([first.Mark]).Replicas.Select(static one => one.Shard));
    }

    [Fact]
    public void A_replica_that_has_ended_is_gone()
    {
        var first = reports.Since([]);
        locals.Remove(replicas[0].Address, replicas[0]);
        Assert.Equal([1, 2], reports.Since([first.Mark]).After(first).Replicas.Select(static one => one.Shard).Order());
    }

    [Fact]
    public void A_replica_that_replaces_another_is_told()
    {
        var first = reports.Since([]);
        var later = new Replica(0) { Commit = 9 };
        locals.Add(later.Address, later);
        locals.Remove(replicas[0].Address, replicas[0]);
        Assert.Equal([9ul], reports.Since([first.Mark]).Replicas.Select(static one => one.Commit));

        // The former one does not speak for it any more.
        replicas[0].Commit = 10;
        Assert.Empty(reports.Since([reports.Since([]).Mark]).Replicas);
    }

    /// <summary>The console asks each second.</summary>
    [Fact]
    public void Idle_replicas_are_not_even_asked()
    {
        Replica[] many = [.. Enumerable.Range(replicas.Length, 10_000).Select(static shard => new Replica(shard))];
        foreach (var idle in many)
        {
            locals.Add(idle.Address, idle);
        }

        var mark = reports.Since([]).Mark;
        Assert.All(many, static idle => Assert.Equal(1, idle.Reports));

        many[5].Commit = 8;
        Assert.Equal([8ul], reports.Since([mark]).Replicas.Select(static one => one.Commit));
        Assert.Equal((0, many.Length + replicas.Length), reports.CountRoles());
        Assert.Equal(many.Length + 1, many.Sum(static idle => idle.Reports));
    }

    [Fact]
    public void A_new_process_tells_everything() =>
        Assert.True(new ReplicaReports(locals).Since([reports.Since([]).Mark]).IsWhole);

    private sealed class Replica(int shard) : ILocalReplica
    {
        private Action? whenChanged;

        public ReplicaAddress Address { get; } = new(new("orders", shard), new("dc1"));

        public int Reports { get; private set; }

        public ulong Commit
        {
            get;
            set
            {
                field = value;
                Interlocked.Exchange(ref whenChanged, null)?.Invoke();
            }
        } = 7;

        public void Wake() => throw new NotSupportedException();

        public ReplicaReport Report(Action whenChanged)
        {
            this.whenChanged = whenChanged;
            Reports++;
            return new("orders", shard, 1, GroupPart.Voter, 1, Commit, Commit, 0, 0);
        }

        public bool TryTake(ReplicaFrame frame) => false;

        public void Miss(DatacenterId datacenter)
        {
        }

        public void CheckMembership()
        {
        }

        public Task HandOverLeadershipAsync() => Task.CompletedTask;

        public Task CountBytesAsync() => Task.CompletedTask;

        public Task LeaveAsync() => Task.CompletedTask;
    }
}
