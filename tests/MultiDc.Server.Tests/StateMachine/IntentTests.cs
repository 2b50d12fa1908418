using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>One shard's part in the two-phase commit.</summary>
public sealed class IntentTests
{
    private static readonly SessionId Session = new(1);
    private static readonly AttemptId First = new(2, 1, 7);
    private static readonly AttemptId Second = new(2, 1, 8);
    private readonly Machine machine = new();
    private ulong sequence;

    public IntentTests() => machine.Apply(OpenSessionCommand.Instance);

    [Fact]
    public void Commands_are_written_as_ever_and_read()
    {
        const string Head = "0100000000000000" + "0200000000000000" + "FFFFFFFF" + "00000000";
        const string Attempt = "02000000" + "0100000000000000" + "0700000000000000";
        const string Part = "010000006B" + "00000000" + "01000000" + "03" + "010000006B" + "00000000";
        var part = BatchOperation.Of(null, [Do.Delete("k")]);
        (KeyValueCommand, string)[] commands =
        [
            (new WriteCommand(Session, new(2), new PrepareOperation(First, part)), "0214" + Head + Attempt + Part),
            (new WriteCommand(Session, new(2), new FinishOperation(First, true)), "0215" + Head + Attempt + "01"),
            (new WriteCommand(Session, new(2), new AskOperation(First)), "0216" + Head + Attempt),
            (new WriteCommand(Session, new(2), new DecideOperation(First, part, [3], SessionOutcome.Applied, [new(Number: 5)])),
                "0217" + Head + Attempt + Part + "0100000003000000" + "01" + "0E000000" + "0201000000" + "010500000000000000"),
            (new ForgetDecisionsCommand([First]), "0218" + "01000000" + Attempt),
        ];
        foreach (var (command, hex) in commands)
        {
            Assert.Equal(hex, Convert.ToHexString(KeyValueCommandCodec.Encode(command).Span));
            Assert.Equal(
                hex, Convert.ToHexString(KeyValueCommandCodec.Encode(KeyValueCommandCodec.Decode(Convert.FromHexString(hex))).Span));
            foreach (var wrong in Enumerable.Range(0, hex.Length / 2).Select(bytes => hex[..(2 * bytes)]).Append(hex + "00"))
            {
                Assert.Throws<FormatException>(() => KeyValueCommandCodec.Decode(Convert.FromHexString(wrong)));
            }
        }

        Write(new PrepareOperation(First, part));
        Write(new DecideOperation(First, BatchOperation.Of(null, [Do.Delete("d")]), [3], SessionOutcome.Applied, []));
        var rows = machine.Rows();
        Assert.Equal("200000000000000000=03", rows[0]);
        Assert.Equal([$"50{Attempt}=010200000000000000{Part}", $"51{Attempt}=010100000003000000"], rows[^2..]);

        // What a program without intents does with every row among the sessions.
        Assert.Throws<FormatException>(() => StateRows.DecodeSession(StateRows.TransactionMark.Span));
    }

    [Fact]
    public void A_damaged_command_is_read_or_refused_as_a_format()
    {
        var random = new Random(46);
        var part = BatchOperation.Of([When.Exists("r")], [Do.Put("w", "1"), Do.Get("g")]);
        var decide = new DecideOperation(First, part, [1, 3], SessionOutcome.Applied, [new(Number: 5), new()]);
        var whole = KeyValueCommandCodec.Encode(new WriteCommand(Session, new(2), decide)).ToArray();
        var refused = 0;
        for (var i = 0; i < 5000; i++)
        {
            var bytes = whole.ToArray();
            bytes[random.Next(bytes.Length)] = (byte)random.Next(random.Next(2) == 0 ? 32 : 256);
            var exception = Record.Exception(() => KeyValueCommandCodec.Decode(bytes));
            Assert.True(exception is null or FormatException, $"{Convert.ToHexString(bytes)}: {exception}");
            refused += exception is null ? 0 : 1;
        }

        Assert.InRange(refused, 1000, 4999);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public void An_intent_changes_nothing_until_it_is_committed(bool isCommit, bool isRestarted)
    {
        Write(Do.Put("n", "5"));
        var vote = Assert.IsType<AppliedBatch>(Prepare(First, [When.ValueEquals("n", "5")], Do.Add("n", 2), Do.Put("new", "x")));
        Assert.Equal((true, 7), (vote.Succeeded, vote.Results[0].Number));
        Assert.Empty(machine.Changes);
        Assert.Equal(("5", null), (Value("n"), Value("new")));
        if (isRestarted)
        {
            machine.Reload();
        }

        Assert.Same(KeyValueStateMachine.Held, Write(Do.Put("n", "9")));
        var finished = Assert.IsType<Applied>(Write(new FinishOperation(First, isCommit)));
        Assert.Equal(isCommit ? [finished.Revision, finished.Revision] : [], machine.Changes.Select(static change => change.Revision));
        Assert.Equal(isCommit ? ("7", "x") : ("5", null), (Value("n"), Value("new")));

        // A second finish finds nothing.
        Assert.IsType<Applied>(Write(new FinishOperation(First, true)));
        Assert.Empty(machine.Changes);
        Assert.True(machine.Open.IsEmpty);
        Assert.DoesNotContain(machine.Rows(), static row => row.StartsWith('5'));
    }

    [Fact]
    public void Written_keys_are_held_alone_and_read_keys_are_shared()
    {
        Prepare(First, [When.Absent("compared")], Do.Get("read"), Do.Put("written", "1"));
        foreach (var key in (string[])["compared", "read", "written", "free"])
        {
            (Compare[] If, WriteOperation Then, bool IsWrite)[] uses =
                [([When.Absent(key)], Do.Get("other"), false), ([], Do.Get(key), false), ([], Do.Delete(key), true)];
            foreach (var (conditions, step, isWrite) in uses)
            {
                var isHeld = key == "written" || (isWrite && key != "free");
                Assert.Equal(isHeld, Write(BatchOperation.Of(conditions, [step])) is Rejected { MustWait: true });
                Assert.Equal(isHeld, Prepare(Second, conditions, step) is Rejected { Reason: RejectionReason.PreconditionFailed });
                Write(new FinishOperation(Second, false));
            }
        }

        Assert.Same(KeyValueStateMachine.Held, Write(BatchOperation.Of(null, [Do.Get("other")], [Do.Delete("read")])));
        Assert.IsType<Applied>(Write(new GrantLeaseOperation(Bytes("written"), TimeSpan.FromSeconds(5))));
    }

    [Fact]
    public void A_write_that_must_wait_keeps_its_sequence_and_raises_no_guard()
    {
        var other = machine.Apply(OpenSessionCommand.Instance).Session!.Value;
        Prepare(First, null, Do.Add("n", 1));
        var before = machine.Rows();
        var waiting = new WriteCommand(other, new(1), Do.Add("n", 10) with { Guard = new("lock", 9) });
        Assert.Equal(First, Assert.Single(machine.Apply(waiting).Holders!).Attempt);
        Assert.Equal(before, machine.Rows());
        Write(new FinishOperation(First, true));
        Assert.Equal(11, Assert.IsType<AppliedNumber>(machine.Apply(waiting).Result).Number);

        // Its copy gets the first result, although the key is held again.
        Prepare(Second, null, Do.Add("n", 1));
        Assert.Equal(11, Assert.IsType<AppliedNumber>(machine.Apply(waiting).Result).Number);
    }

    [Fact]
    public void A_decision_counts_only_in_its_term_and_only_once()
    {
        DecideOperation Decide(AttemptId attempt) =>
            new(attempt, BatchOperation.Of(null, [Do.Add("n", 1)]), [1], SessionOutcome.Applied, []);
        long Ask(AttemptId attempt) => Assert.IsType<AppliedNumber>(Write(new AskOperation(attempt))).Number;

        var ofOtherTerm = First with { Term = 0 };
        Assert.Same(KeyValueStateMachine.Held, Write(Decide(ofOtherTerm)));
        var first = Write(Decide(First));
        Assert.Equal(first, machine.Apply(new WriteCommand(Session, new(sequence), Decide(Second))).Result);
        machine.Reload();
        Assert.Equal(("1", 0, 1, 0), (Value("n"), Ask(ofOtherTerm), Ask(First), Ask(Second)));
        machine.Apply(new ForgetDecisionsCommand([First]));
        Assert.Equal(0, Ask(First));
        Assert.DoesNotContain(machine.Rows(), static row => row.StartsWith('5'));
    }

    [Fact]
    public void A_lease_ends_after_the_intents_on_its_keys_and_gets_no_new_ones()
    {
        var lease = Assert.IsType<Applied>(Write(new GrantLeaseOperation(Bytes("k"), TimeSpan.FromSeconds(5)))).LeaseOf();
        Write(new PutOperation(Bytes("lock"), Bytes("me")) { Lease = lease });
        Write(new PutOperation(Bytes("other"), Bytes("mine")) { Lease = lease });
        Prepare(First, [When.Exists("lock")], Do.Put("k", "1"));
        Assert.Same(KeyValueStateMachine.Held, Write(new RevokeLeaseOperation(Bytes("k"), lease)));
        var expiry = new ExpireLeasesCommand([(lease, new(lease.Value))]);
        machine.Apply(expiry);
        Assert.Equal(("me", "mine"), (Value("lock"), Value("other")));

        machine.Reload();
        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(Prepare(Second, [When.Exists("other")])).Reason);
        Assert.Equal([lease], Assert.IsType<AppliedKeepAlive>(Write(new KeepAliveOperation(Bytes("k"), [lease]))).Lost.ToArray());
        Write(new FinishOperation(First, true));
        machine.Apply(expiry);
        Assert.Equal(("1", null, null), (Value("k"), Value("lock"), Value("other")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_held_key_outlives_its_time_and_delays_no_other(bool isRestarted)
    {
        var minute = KeyExpiry.OfLength(TimeSpan.FromMinutes(1));
        PutOperation Expiring(string key) => new(Bytes(key), Bytes("v")) { Lease = minute };
        Write(BatchOperation.Of(null, [Expiring("held"), Expiring("free")]), clock: 0);
        Write(new PrepareOperation(First, BatchOperation.Of([When.Exists("held")], [Expiring("new")])), clock: 50_000);
        machine.Apply(new ExpireKeysCommand(70_000));
        Assert.Equal(("v", null), (Value("held"), Value("free")));

        // Otherwise the leader would propose expiries without a pause.
        Assert.Null(machine.FirstDeadline);
        if (isRestarted)
        {
            machine.Reload();
        }

        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(Prepare(Second, [When.Exists("held")])).Reason);
        Write(new FinishOperation(First, true));
        Assert.InRange(machine.FirstDeadline!.Value, 0UL, 70_000UL);
        machine.Apply(new ExpireKeysCommand(130_000));
        Assert.Equal((null, "v"), (Value("held"), Value("new")));
        machine.Apply(new ExpireKeysCommand(131_000));
        Assert.Null(Value("new"));
    }

    [Fact]
    public void Past_its_limits_a_shard_refuses_with_the_numbers()
    {
        void AssertFull(WriteResult result, int limit)
        {
            Assert.Equal(RejectionReason.LimitReached, Assert.IsType<Rejected>(result).Reason);
            Assert.Contains($"{limit}", ((Rejected)result).Detail);
        }

        WriteResult Hold(int number, int keyBytes, int keys) => Prepare(
            First with { Number = (ulong)number }, null,
            [.. Enumerable.Range(0, keys).Select(key => Do.Delete($"{number}/{key}/".PadRight(keyBytes, 'k')))]);
        WriteResult Decide(int number) => Write(new DecideOperation(
            First with { Number = (ulong)number }, BatchOperation.Of(null, [Do.Add("n", 1)]), [1], SessionOutcome.Applied, []));

        Assert.All(Enumerable.Range(0, 8), number => Assert.IsType<AppliedBatch>(Hold(number, 1024, 128)));
        AssertFull(Hold(8, 1, 1), TransactionLimits.MaxHeldKeyBytesOfShard);
        Write(new FinishOperation(First with { Number = 0 }, false));
        Assert.All(Enumerable.Range(8, TransactionLimits.MaxOpenOfShard - 7), number => Assert.IsType<AppliedBatch>(Hold(number, 1, 1)));
        AssertFull(Hold(0, 1, 1), TransactionLimits.MaxOpenOfShard);

        Assert.All(Enumerable.Range(0, TransactionLimits.MaxUnfinishedOfShard), number => Assert.IsType<AppliedBatch>(Decide(number)));
        machine.Reload();
        AssertFull(Decide(-1), TransactionLimits.MaxUnfinishedOfShard);
        Assert.Equal($"{TransactionLimits.MaxUnfinishedOfShard}", Value("n"));
    }

    private WriteResult Write(WriteOperation operation, ulong? clock = null) =>
        machine.Apply(new WriteCommand(Session, new(++sequence), operation) { ClockMilliseconds = clock }).Result;

    private WriteResult Prepare(AttemptId attempt, Compare[]? conditions, params WriteOperation[] steps) =>
        Write(new PrepareOperation(attempt, BatchOperation.Of(conditions, steps)));

    private string? Value(string key) => Replication.PumpGroup.Take(KeyValueReader.GetAsync(machine.State, Bytes(key)))?.ValueText();
}
