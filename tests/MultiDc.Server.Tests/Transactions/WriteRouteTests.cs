using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.Replication;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>A shard in which an intent writes the key "held". Its clocks stand still.</summary>
public sealed class WriteRouteTests : IDisposable
{
    private static readonly AttemptId Holder = new(2, 1, 7);
    private static readonly AttemptId Other = new(2, 1, 8);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    private static readonly Dictionary<string, WriteOperation> Operations = new()
    {
        ["put free"] = Do.Put("free", "1"),
        ["put held"] = Do.Put("held", "1"),
        ["batch free"] = Batch("free"),
        ["batch held"] = Batch("held"),
        ["several shards free"] = Batch("free") with { SpansShards = true },
        ["several shards held"] = Batch("held") with { SpansShards = true },
        ["prepare free"] = new PrepareOperation(Other, Batch("free")),
        ["prepare held"] = new PrepareOperation(Other, Batch("held")),
        ["prepare again"] = new PrepareOperation(Holder, Batch("held")),
        ["finish"] = new FinishOperation(Holder, IsCommit: true),
        ["ask"] = new AskOperation(Other),
    };

    private readonly PumpGroup group = new();
    private readonly NoOtherShards calls = new();
    private readonly ShardTransactions leader;
    private readonly SessionId session;

    public WriteRouteTests()
    {
        session = group.OpenSession(group.ElectLeader());
        group.Settled(PumpGroup.Propose(group.Leader, CommandOf("prepare again", 1)));
        leader = TransactionsOf(group.Leader);
    }

    [Theory]
    [InlineData("put free", "Propose", "Wait", "Propose")]
    [InlineData("put held", "Wait", "Wait", "Propose")]
    [InlineData("batch free", "Propose", "Wait", "Propose")]
    [InlineData("batch held", "Wait", "Wait", "Propose")]
    [InlineData("several shards free", "Coordinate", "Coordinate", "Coordinate")]
    [InlineData("several shards held", "Coordinate", "Coordinate", "Coordinate")]
    [InlineData("prepare free", "Propose", "Propose", "Propose")]
    [InlineData("prepare held", "Refuse", "Refuse", "Propose")]
    [InlineData("prepare again", "Propose", "Propose", "Propose")]
    [InlineData("finish", "Propose", "Propose", "Propose")]
    [InlineData("ask", "Propose", "Propose", "Propose")]
    public void A_write_has_its_route(string write, string atLeader, string inPause, string atFollower)
    {
        Assert.Equal(atLeader, $"{leader.Route(Operations[write])}");
        group.Leader.Pump!.Pause.Begin();
        Assert.Equal(inPause, $"{leader.Route(Operations[write])}");
        Assert.Equal(atFollower, $"{TransactionsOf(group.Followers[0]).Route(Operations[write])}");
    }

    [Theory]
    [InlineData("put held", false, RejectionReason.Overloaded, true)]
    [InlineData("several shards free", false, RejectionReason.Overloaded, true)]
    [InlineData("several shards free", true, RejectionReason.NotReady, false)]
    [InlineData("prepare held", false, RejectionReason.PreconditionFailed, false)]
    [InlineData("prepare held", true, RejectionReason.PreconditionFailed, false)]
    public void Only_a_shared_call_is_told_to_come_back_alone(string write, bool isAlone, RejectionReason reason, bool mustWait)
    {
        var rejected = Assert.IsType<Rejected>(PumpGroup.Done(leader.WriteAsync(CommandOf(write, 2), isAlone, Patience)));
        Assert.Equal((reason, mustWait), (rejected.Reason, rejected.MustWait));
    }

    [Fact]
    public async Task A_proposal_that_is_not_committed_in_time_is_unknown()
    {
        var writing = leader.WriteAsync(CommandOf("put free", 2), isAlone: true, Patience);
        var opening = leader.OpenSessionAsync(Patience);
        group.Leader.Time.Advance(Patience);
        Assert.IsType<Unknown>(await writing);
        Assert.IsType<Unknown>((await opening).Outcome);
    }

    [Theory]
    [InlineData("put free")]
    [InlineData("several shards free")]
    public async Task A_write_that_has_waited_is_refused_if_a_restore_has_closed_the_keyspace_meanwhile(string write)
    {
        calls.Keyspace = new("orders", 1, [new("dc1")]) { HasTransactions = true };
        group.Leader.Pump!.Pause.Begin();
        var writing = leader.WriteAsync(CommandOf(write, 2), isAlone: true, TimeSpan.FromHours(1));
        Assert.False(writing.IsCompleted);

        calls.Keyspace = calls.Keyspace with { Restore = "7" };
        group.Leader.Time.Advance(Cut.MaxPause);

        Assert.Contains("is being restored", Assert.IsType<Rejected>(await writing.WaitAsync(TimeSpan.FromSeconds(20))).Detail);
    }

    public void Dispose() => group.Dispose();

    private static BatchOperation Batch(string key) => BatchOperation.Of(null, [Do.Put(key, "1")]);

    private WriteCommand CommandOf(string write, ulong sequence) => new(session, new(sequence), Operations[write]);

    private ShardTransactions TransactionsOf(Replica replica) =>
        new(new(0, replica.Pump!, calls, new(1 << 20), replica.Time, static () => 0, group.Metrics));

    private sealed class NoOtherShards : ITransactionCalls
    {
        public KeyspaceDescriptor? Keyspace { get; set; }

        public Task<WriteResult> WriteAsync(int shard, TransactionStep step, TimeSpan timeout) =>
            Task.FromResult<WriteResult>(new Unknown("no answer"));
    }
}
