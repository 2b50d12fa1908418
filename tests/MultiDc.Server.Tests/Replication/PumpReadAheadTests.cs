using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.Replication;

[Trait("Tier", "quick")]
public sealed class PumpReadAheadTests
{
    // As in a silo, the commit index travels with the next append.
    private static readonly RaftNodeOptions SiloNode = PumpGroup.PlainNode with { TellCommitAtOnce = false };

    [Fact]
    public void Rows_are_read_while_the_entry_is_replicated_and_applying_waits_for_them()
    {
        using var group = new PumpGroup();
        var disks = RestartCold(group);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "warm", "v"));
        Assert.All(disks.Values, static disk => Assert.Empty(disk.Asked));

        var read = new TaskCompletionSource();
        disks[leader].Reading = read.Task;
        foreach (var disk in disks.Values)
        {
            disk.ReadsFromDisk = true;
        }

        var put = PumpGroup.Propose(leader, Put(session, 2, "cold", "v"));
        leader.Scheduler.RunUntilIdle();
        Assert.Equal(["cold"], disks[leader].Asked);
        group.Run();
        Assert.False(put.IsCompleted);

        read.SetResult();
        Assert.IsType<Applied>(group.Settled(put).Result);
        Assert.Equal(["cold"], disks[leader].Asked);
        Assert.All(disks.Values, static disk => Assert.Contains("cold", disk.Asked));
    }

    [Fact]
    public void Entries_from_before_a_restart_are_read_when_they_are_applied_and_replaced_ones_are_not_waited_for()
    {
        var disk = new ColdStorage(null!) { ReadsFromDisk = true, Reading = new TaskCompletionSource().Task };
        var readAhead = new ReadAhead(disk, new FakeTimeProvider());
        readAhead.Begin([Entry(2, "replaced")]);
        disk.Reading = Task.CompletedTask;
        readAhead.Begin([Entry(2, "b"), Entry(3, "c")]);
        foreach (var entry in new[] { Entry(1, "a"), Entry(2, "b"), Entry(3, "c") })
        {
            Assert.True(readAhead.WaitAsync([entry]).AsTask().IsCompletedSuccessfully);
        }

        Assert.Equal(["replaced", "b", "c", "a"], disk.Asked);
    }

    [Fact]
    public void Fetched_rows_are_kept_until_the_last_entry_of_their_append_is_applied()
    {
        var disk = new ColdStorage(null!) { ReadsFromDisk = true };

        new ReadAhead(disk, new FakeTimeProvider()).Begin([Entry(2, "b"), Entry(3, "c")]);

        Assert.Equal([new LogIndex(3)], disk.KeptUntil);
    }

    [Fact]
    public async Task A_pump_does_not_wait_for_long_behind_the_reads_of_other_shards()
    {
        var time = new FakeTimeProvider();
        var disk = new ColdStorage(null!) { ReadsFromDisk = true, Reading = new TaskCompletionSource().Task };
        var waiting = new ReadAhead(disk, time).WaitAsync([Entry(1, "a")]).AsTask();
        Assert.False(waiting.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(50));
        await waiting.WaitAsync(TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void All_keys_of_a_batch_are_read_and_an_unknown_command_is_left_to_the_state_machine()
    {
        var disk = new ColdStorage(null!) { ReadsFromDisk = true };
        var batch = new BatchOperation(Bytes("a"), [], [new PutOperation(Bytes("a"), default)], [new DeleteOperation(Bytes("b"))]);
        new ReadAhead(disk, new FakeTimeProvider()).Begin([
            new(new(new(1), new(1)), EntryKind.Command, new byte[] { 99 }),
            new(new(new(1), new(2)), EntryKind.WithheldCommand, default),
            new(new(new(1), new(3)), EntryKind.Command, KeyValueCommandCodec.Encode(new WriteCommand(new(1), new(1), batch))),
        ]);
        Assert.Equal(["a", "b"], disk.Asked.Distinct());
    }

    [Theory]
    [InlineData(64, true)]
    [InlineData(8, false)]
    public void A_large_batch_is_read_ahead_even_if_the_disk_is_seldom_needed(int keys, bool isRead)
    {
        var disk = new ColdStorage(null!);
        var puts = Enumerable.Range(0, keys).Select(static number => new PutOperation(Bytes($"{number}"), new byte[500]));
        var batch = BatchOperation.Of([], [.. puts]);

        new ReadAhead(disk, new FakeTimeProvider()).Begin(
            [new(new(new(1), new(1)), EntryKind.Command, KeyValueCommandCodec.Encode(new WriteCommand(new(1), new(1), batch)))]);

        Assert.Equal(isRead ? keys : 0, disk.Asked.Distinct().Count());
    }

    [Fact]
    public void Followers_acknowledge_appends_while_they_read_rows_and_apply_when_these_have_come()
    {
        using var group = new PumpGroup(options: new() { ApplyTogetherEntries = 0 }, nodeOptions: SiloNode);
        var read = new TaskCompletionSource();
        var session = BlockReadsOfFollowers(group, read.Task);

        var answered = CountAnsweredPuts(group, session, valueBytes: 1);
        var last = group.Followers[0].Pump!.Status.Commit;
        var behind = group.Followers.Count(follower => follower.Pump!.Status.Applied < last);
        read.SetResult();
        group.Run();

        Assert.Equal((20, 2), (answered, behind));
        Assert.All(group.Followers, follower => Assert.Equal(last, follower.Pump!.Status.Applied));
    }

    [Fact]
    public void The_entries_that_followers_take_while_they_read_rows_are_bounded()
    {
        using var group = new PumpGroup(nodeOptions: SiloNode with { MaxAppendBytes = 10_000 });
        var read = new TaskCompletionSource();

        var answered = CountAnsweredPuts(group, BlockReadsOfFollowers(group, read.Task), valueBytes: 1_000);

        read.SetResult();
        Assert.InRange(answered, 8, 12);
    }

    private static int CountAnsweredPuts(PumpGroup group, SessionId session, int valueBytes)
    {
        var puts = new List<Task>();
        for (var sequence = 1UL; sequence <= 20; sequence++)
        {
            puts.Add(PumpGroup.Propose(group.Leader, Put(session, sequence, $"{sequence}", new('v', valueBytes))));
            group.Run();
        }

        return puts.Count(static put => put.IsCompleted);
    }

    private static SessionId BlockReadsOfFollowers(PumpGroup group, Task read)
    {
        var disks = RestartCold(group);
        var session = group.OpenSession(group.ElectLeader());
        group.Tick(4, group.Replicas);
        foreach (var follower in group.Followers)
        {
            disks[follower].ReadsFromDisk = true;
            disks[follower].Reading = read;
        }

        return session;
    }

    private static Dictionary<Replica, ColdStorage> RestartCold(PumpGroup group) =>
        group.Replicas.ToDictionary(static replica => replica, replica =>
        {
            PumpGroup.Stop(replica);
            var disk = new ColdStorage(PumpGroup.Take(replica.Store.OpenAsync(replica.Name, null))!);
            group.StartPump(replica, disk);
            return disk;
        });

    private static LogEntry Entry(ulong index, string key) =>
        new(new(new(1), new(index)), EntryKind.Command, KeyValueCommandCodec.Encode(Put(new(1), index, key, "v")));

    /// <summary>Notes the keys that are read ahead.</summary>
    internal sealed class ColdStorage(IReplicaStorage inner) : IReplicaStorage, IReplicaState
    {
        public List<string> Asked { get; } = [];

        /// <summary>For each fetch, the entry until which its rows are kept.</summary>
        public List<LogIndex> KeptUntil { get; } = [];

        public Task Reading { get; set; } = Task.CompletedTask;

        /// <summary>Reads of rows wait for this, and then find nothing.</summary>
        public TaskCompletionSource<ReadOnlyMemory<byte>?>? Row { get; set; }

        public bool ReadsFromDisk { get; set; }

        public ReplicaName Replica => inner.Replica;

        public Epoch Epoch => inner.Epoch;

        public RaftRecovery Recovered => inner.Recovered;

        public IReplicaState State => this;

        public LogIndex Applied => inner.State.Applied;

        public LogIndex DurableApplied => inner.State.DurableApplied;

        public Task ReadAheadAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes)
        {
            Asked.AddRange(keys.Select(static key => Text(StateRows.KeyOfEntryRow(key))));
            return Reading;
        }

        public Task FetchAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes, LogIndex until)
        {
            KeptUntil.Add(until);
            return ReadAheadAsync(keys, maxBytes);
        }

        public ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(write, cancellationToken);

        public ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default) => inner.ConfirmEpochAsync(cancellationToken);

        public ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default) =>
            inner.CompactToAsync(to, cancellationToken);

        public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default) =>
            inner.State.ApplyAsync(batch, applied, cancellationToken);

        public ValueTask FlushAsync(CancellationToken cancellationToken = default) => inner.State.FlushAsync(cancellationToken);

        public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            Row is { } row ? new(row.Task) : inner.State.GetAsync(key, cancellationToken);

        public IReplicaStateView OpenView() => inner.State.OpenView();

        public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default) =>
            inner.State.StageAsync(snapshot, cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
