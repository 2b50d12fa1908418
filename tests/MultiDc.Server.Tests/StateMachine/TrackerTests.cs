using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.StateMachine.OperationDraft;

namespace MultiDc.Server.Tests.StateMachine;

public sealed class TrackerTests
{
    private const string State = "s/{t/1}/n";
    private const string Mark = "i/m/{t/1}";

    private static readonly TrackedIndex Index = new("i/", "s/{t/", "}/n");

    private readonly Machine machine = new();
    private readonly SessionId session;
    private ulong sequence;

    public TrackerTests() => session = machine.Apply(OpenSessionCommand.Instance).Session!.Value;

    private IndexTracker[] Trackers =>
        KeyValueReader.ScanAsync(machine.State, new(Bytes("i/e/"), null, 1, default) { ReportsTrackers = true }).AsTask().Result.Trackers!;

    public static TheoryData<WriteOperation> Writes =>
    [
        Do.Put(State, "v"), Do.Add(State, 1), new AppendOperation(Bytes(State), Bytes("v")), new MaxOperation(Bytes(State), 1),
        new CompareAndSetOperation(Bytes(State), null, Bytes("v")), BatchOperation.Of([When.Exists("x")], [], [Do.Put(State, "v")]),
        BatchOperation.Of(null, [Do.Put(State, "v")]) with { Maintains = [Index with { StateSuffix = "}/other" }] },
    ];

    [Theory]
    [MemberData(nameof(Writes), DisableDiscoveryEnumeration = true)]
    public void Every_kind_of_write_leaves_a_mark_at_the_same_revision_also_after_a_restart(WriteOperation write)
    {
        Build();
        machine.Reload();
        var revision = Assert.IsAssignableFrom<Applied>(Apply(write)).Revision;
        Assert.Equal([(State, revision), (Mark, revision)], machine.Changes.Select(static one => (Text(one.Key), one.Revision)));
        Assert.True(Assert.Single(Trackers).IsComplete);
    }

    [Theory]
    [InlineData("s/{t/1}/n/holder")]
    [InlineData("s/{t/1}/x}/n")]
    [InlineData("s/{u/1}/n")]
    public void Other_keys_leave_no_mark(string key)
    {
        Build();
        Apply(Do.Put(key, "v"));
        Assert.Single(machine.Changes);
    }

    [Fact]
    public void A_maintaining_batch_neither_marks_nor_resets()
    {
        var built = Build();
        Apply(BatchOperation.Of(null, [Do.Put(State, "v"), Do.Put("i/e/1/{t/1}", "")]) with { Maintains = [Index] });
        Assert.Equal(2, machine.Changes.Count);
        Assert.Equal([built], Trackers);
    }

    [Fact]
    public void Any_other_change_of_the_index_resets_it_and_defeats_the_running_build()
    {
        var built = Build();
        Apply(Do.Delete("i/e/absent"));
        Assert.Equal([built], Trackers);

        var lease = new LeaseId(Assert.IsAssignableFrom<Applied>(Apply(new GrantLeaseOperation(Bytes("k"), TimeSpan.FromMinutes(1))))
            .Revision.Value);
        var first = Assert.IsType<Applied>(Apply(new PutOperation(Bytes("i/e/1"), default) { Lease = lease })).Revision;
        Assert.Equal([new(Index, first, false)], Trackers);
        var second = Assert.IsType<Applied>(Apply(new RevokeLeaseOperation(Bytes("k"), lease))).Revision;
        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(Track(TrackerStep.Complete, first)).Reason);
        Assert.Equal([new(Index, second, false)], Trackers);
    }

    [Fact]
    public void Removing_the_last_tracker_removes_its_row_among_the_sessions()
    {
        Build();
        Track(TrackerStep.Remove);
        Apply(Do.Put(State, "v"));
        Assert.Single(machine.Changes);
        Assert.DoesNotContain(machine.Rows(), static row => row.StartsWith("20FF", StringComparison.Ordinal));
    }

    [Fact]
    public void A_shard_has_at_most_64_trackers()
    {
        var results = Enumerable.Range(0, 65)
            .Select(at => Apply(new TrackOperation(Bytes("k"), TrackerStep.Install, Index with { IndexPrefix = $"i{at}/" }))).ToArray();
        Assert.All(results[..64], static result => Assert.IsType<Applied>(result));
        Assert.Equal(RejectionReason.LimitReached, Assert.IsType<Rejected>(results[64]).Reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_tracker_waits_for_the_transactions_that_it_then_rejects(bool writesState)
    {
        var part = writesState ? BatchOperation.Of(null, [Do.Put(State, "v")]) : BatchOperation.Of([When.Absent(Mark)], []);
        Assert.IsType<AppliedBatch>(Apply(new PrepareOperation(new(1, 1, 1), part)));
        Assert.Same(KeyValueStateMachine.Held, Track(TrackerStep.Install));
        Apply(new FinishOperation(new(1, 1, 1), IsCommit: true));
        Build();
        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(Apply(new PrepareOperation(new(1, 1, 2), part))).Reason);
        Assert.IsType<AppliedBatch>(Apply(new PrepareOperation(new(1, 1, 3), BatchOperation.Of([], [Do.Get(State)]))));
    }

    [Theory]
    [InlineData("i/", "s/", true, true)]
    [InlineData("i/", "s/{t/1", false, true)]
    [InlineData("i/e/", "s/", false, false)]
    public void Trackers_need_both_prefixes_and_maintaining_needs_that_of_the_index(string one, string other, bool tracks, bool maintains)
    {
        var rights = new KeyspaceRights([new("ada", "kv", one, AccessRight.Write), new("ada", "kv", other, AccessRight.Write)]);
        Assert.Equal(tracks, OperationRights.FindMissing(rights, new TrackOperation(Bytes("k"), TrackerStep.Remove, Index)) is null);
        var batch = BatchOperation.Of(null, [Do.Put(State, "v")]) with { Maintains = [Index] };
        Assert.Equal(maintains, OperationRights.FindMissing(rights, batch) is null);
    }

    private IndexTracker Build()
    {
        Assert.IsType<Applied>(Track(TrackerStep.Install));
        Assert.IsType<Applied>(Track(TrackerStep.Complete, Trackers[0].Generation));
        return Trackers[0];
    }

    private WriteResult Track(TrackerStep step, Revision generation = default) =>
        Apply(new TrackOperation(Bytes("k"), step, Index, generation));

    private WriteResult Apply(WriteOperation operation) => machine.Apply(new WriteCommand(session, new(++sequence), operation)).Result;
}
