using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.StateMachine.OperationDraft;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Log command 27.</summary>
public sealed class BatchWithLeaseTests
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(5);

    private readonly Machine machine = new();
    private ulong sequence;

    public BatchWithLeaseTests() => machine.Apply(OpenSessionCommand.Instance);

    private int Leases => machine.Rows().Count(static row => row.StartsWith("40", StringComparison.Ordinal));

    [Fact]
    public void The_lease_has_the_revision_of_the_batch_and_ends_with_its_key()
    {
        var batch = Assert.IsType<AppliedBatch>(Apply(ClientRequests.WithGrant(Acquiring("lock", Ttl, Do.Get("lock")))));

        var lease = new LeaseId(batch.Revision.Value);
        Assert.Equal(lease, batch.Results[1].Entry!.Lease);
        var started = Assert.Single(machine.TakeLeaseChanges());
        Assert.Equal(lease, started.Lease);
        Assert.Equal(5_000UL, started.Record!.Value.TtlMilliseconds);
        Assert.IsType<Applied>(Apply(new RevokeLeaseOperation(Bytes("lock"), lease)));
        Assert.Null(Assert.IsType<AppliedBatch>(Apply(BatchOperation.Of(null, [Do.Get("lock")]))).Results[0].Entry);
    }

    [Fact]
    public void A_batch_that_fails_leaves_no_lease()
    {
        Apply(Do.Put("taken", "text"));

        var taken = Apply(ClientRequests.WithGrant(Acquiring("taken", Ttl)));
        var refused = Apply(ClientRequests.WithGrant(Acquiring("free", Ttl, Do.Add("taken", 1))));

        Assert.False(Assert.IsType<AppliedBatch>(taken).Succeeded);
        Assert.Equal(RejectionReason.NotAnInteger, Assert.IsType<Rejected>(refused).Reason);
        Assert.Equal(0, Leases);
        Assert.Empty(machine.TakeLeaseChanges());
    }

    [Fact]
    public void A_plain_batch_finds_no_such_lease() =>
        Assert.Equal(RejectionReason.LeaseNotFound, Assert.IsType<Rejected>(Apply(Acquiring("lock", Ttl))).Reason);

    [Theory]
    [InlineData(999)]
    [InlineData(86_400_001)]
    public void An_invalid_time_to_live_asks_for_no_grant(int milliseconds) =>
        Assert.Null(NewLease.FindGrant(Acquiring("lock", TimeSpan.FromMilliseconds(milliseconds))));

    [Fact]
    public void A_batch_over_several_shards_asks_for_no_grant() =>
        Assert.Null(NewLease.FindGrant(Acquiring("lock", Ttl) with { SpansShards = true }));

    [Fact]
    public void A_limited_user_gets_half_of_the_leases_however_they_are_granted()
    {
        var grant = new GrantLeaseOperation(Bytes("lock"), Ttl) { Owner = new("shop", IsLimited: true) };
        machine.Apply([.. Enumerable.Range(1, (LeaseLimits.MaxLeasesOfShard / 2) - 1).Select(_ => CommandOf(grant))]);

        Assert.IsType<AppliedBatch>(Apply(Acquiring("last", Ttl) with { Grant = grant }));
        Assert.IsType<Rejected>(Apply(Acquiring("more", Ttl) with { Grant = grant }));
        Assert.IsType<AppliedBatch>(Apply(ClientRequests.WithGrant(Acquiring("more", Ttl))));
    }

    private static BatchOperation Acquiring(string key, TimeSpan ttl, params WriteOperation[] more) =>
        BatchOperation.Of([When.Absent(key)], [new PutOperation(Bytes(key), Bytes("me")) { Lease = NewLease.Of(ttl) }, .. more]);

    private WriteCommand CommandOf(WriteOperation operation) => new(new(1), new(++sequence), operation);

    private WriteResult Apply(WriteOperation operation) => machine.Apply(CommandOf(operation)).Result;
}
