using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Stores that take their time to compact a log, as a database does.</summary>
public sealed class PumpCompactionTests
{
    private static readonly ReplicaPumpOptions SmallLog = new() { CompactAfterBytes = 4_000, KeepEntries = 2, SnapshotChunkBytes = 500 };

    [Fact]
    public void A_leader_goes_on_while_its_store_compacts()
    {
        using var group = new PumpGroup(options: SmallLog);
        var storages = group.Replicas.ToDictionary(static replica => replica, replica => StartOverSlowStorage(group, replica));
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var written = WriteUntilCompacting(group, leader, session, storages[leader]);

        var term = leader.Pump!.Status.Term;
        group.Tick(40);
        Assert.IsType<Applied>(group.Put(leader, session, written + 1, "k", "v"));
        Assert.Equal(term, leader.Pump.Status.Term);
        Assert.Equal(LogIndex.Zero, leader.Pump.Node.CompactedTo.Index);

        storages[leader].Held!.SetResult();
        group.Run();
        Assert.NotEqual(LogIndex.Zero, leader.Pump.Node.CompactedTo.Index);
    }

    [Fact]
    public void A_snapshot_is_installed_when_the_log_that_it_replaces_is_compacted()
    {
        using var group = new PumpGroup(options: SmallLog);
        group.ElectLeader();
        var follower = group.Followers[0];
        var storage = StartOverSlowStorage(group, follower);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var written = WriteUntilCompacting(group, leader, session, storage);
        group.Network.CutOff.Add(follower.Address.Datacenter);
        group.Tick(12, group.Replicas.Where(replica => replica != follower));
        for (var i = 1UL; i <= 60; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, written + i, "k", new string('x', 200)));
        }

        group.Network.CutOff.Clear();
        group.Tick(20);
        Assert.Contains(group.Network.Sent, static parcel => parcel.Chunk is { IsLast: true });
        Assert.Equal(0, storage.Installed);

        storage.Held!.SetResult();
        group.Tick(20);
        Assert.Equal(1, storage.Installed);
        Assert.Equal(leader.Pump!.Status.Applied, follower.Pump!.Status.Applied);
    }

    [Fact]
    public void A_long_log_is_not_cut_before_a_follower_that_lacks_only_its_end()
    {
        using var group = new PumpGroup(options: SmallLog);
        var storages = group.Replicas.ToDictionary(static replica => replica, replica => StartOverSlowStorage(group, replica));
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var written = WriteUntilCompacting(group, leader, session, storages[leader]);
        while (leader.Pump!.Node.RetainedBytes <= 16 * SmallLog.CompactAfterBytes)
        {
            group.Put(leader, session, ++written, "k", new string('x', 200));
        }

        var behind = group.Followers[0];
        group.Network.Rule = parcel => parcel.Message is AppendRequest && parcel.To == behind.Address.Datacenter ? Fate.Hold : Fate.Deliver;
        Assert.IsType<Applied>(group.Put(leader, session, ++written, "k", "last"));
        storages[leader].Held!.SetResult();
        group.Run();
        Assert.InRange(leader.Pump.Node.RetainedBytes, 1, SmallLog.CompactAfterBytes);

        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.Tick(20);
        Assert.Equal(leader.Pump.Status.Applied, behind.Pump!.Status.Applied);
        Assert.DoesNotContain(group.Network.Sent, static parcel => parcel.Chunk is not null);
    }

    private static SlowStorage StartOverSlowStorage(PumpGroup group, Replica replica)
    {
        PumpGroup.Stop(replica);
        var storage = new SlowStorage(PumpGroup.Take(replica.Store.OpenAsync(replica.Name, null))!);
        group.StartPump(replica, storage);
        return storage;
    }

    private static ulong WriteUntilCompacting(PumpGroup group, Replica leader, SessionId session, SlowStorage storage)
    {
        var written = 0UL;
        while (storage.Held is null)
        {
            Assert.True(written < 1000, "nothing is compacted");
            group.Put(leader, session, ++written, "k", new string('x', 200));
        }

        return written;
    }

    private sealed class SlowStorage(IReplicaStorage storage) : IReplicaStorage
    {
        /// <summary>Lets the first compaction go on; null: there was none.</summary>
        public TaskCompletionSource? Held { get; private set; }

        /// <summary>How many snapshots were.</summary>
        public int Installed { get; private set; }

        public ReplicaName Replica => storage.Replica;

        public Epoch Epoch => storage.Epoch;

        public RaftRecovery Recovered => storage.Recovered;

        public IReplicaState State => storage.State;

        public bool CanGoOnWhileWriting => true;

        public bool CanGoOnWhileCompacting => true;

        public ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default)
        {
            Installed += write.Install is null ? 0 : 1;
            return storage.WriteAsync(write, cancellationToken);
        }

        public ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default) => storage.ConfirmEpochAsync(cancellationToken);

        public async ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default)
        {
            await (Held ??= new()).Task.WaitAsync(cancellationToken);
            await storage.CompactToAsync(to, cancellationToken);
        }

        public ValueTask DisposeAsync() => storage.DisposeAsync();
    }
}
