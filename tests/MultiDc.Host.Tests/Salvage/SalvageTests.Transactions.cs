using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Host.Tests.Salvage;

/// <summary>
/// Logs that end in the middle of transactions. In keyspace "orders", shard 0 has "apple" = 1 and decides, and shard 1 has "pear" = 2.
/// </summary>
public sealed partial class SalvageTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_committed_intent_is_applied_and_an_undecided_one_is_listed(bool isForgotten)
    {
        var (decider, other) = await OpenLogsAsync();
        var expiring = (PutOperation)Do.Put("plum", "soon") with { Lease = KeyExpiry.OfLength(TimeSpan.FromHours(1)) };
        other.Write(Do.Put("quince", "old"));
        var prepared = other.Prepare(decider.Attempt(1), Do.Add("pear", 10), Do.Delete("quince"), expiring);
        other.Prepare(decider.Attempt(2), Do.Put("rye", "undecided"));
        decider.Decide(decider.Attempt(1), prepared, BatchOperation.Of([], [Do.Add("apple", -10)]));

        // The entry is there, but its own condition fails.
        decider.Decide(
            decider.Attempt(3), other.Prepare(decider.Attempt(3), Do.Put("sloe", "aborted")),
            BatchOperation.Of([When.Exists("absent")], [Do.Put("fig", "aborted")]));
        decider.Add(new ForgetDecisionsCommand(isForgotten ? [decider.Attempt(1)] : []));
        var report = await AssembleAsync(decider, other);

        Assert.Equal(new Dictionary<string, string> { ["apple"] = "-9", ["pear"] = "12", ["plum"] = "soon" }, KeysOf("orders"));
        var orders = Newest.Keyspaces.Single(static one => one.Settings.Name == "orders");
        Assert.InRange((orders.Leases.Single().Value - Newest.To).TotalSeconds, 3600, 4000);
        Assert.True(orders.Settings.HasTransactions);
        Assert.Contains("orders/1 has also got its part of 1 committed transaction", report, StringComparison.Ordinal);
        Assert.Matches($"orders/1 is without its part of transaction {decider.Attempt(2)}, .* changed .rye.", report);
        Assert.Matches($"orders/1 is without its part of transaction {decider.Attempt(3)}, .* changed .sloe.", report);
        Assert.DoesNotContain("TORN", report, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_that_only_one_copy_has_is_named_and_a_whole_one_is_not()
    {
        var (decider, other) = await OpenLogsAsync();
        var prepared = other.Prepare(decider.Attempt(1), Do.Put("pear", "whole"));
        decider.Decide(decider.Attempt(1), prepared, BatchOperation.Of([], [Do.Put("apple", "whole")]));
        other.Write(new FinishOperation(decider.Attempt(1), IsCommit: true));
        decider.Add(new ForgetDecisionsCommand([decider.Attempt(1)]));

        // The decider's copy lacks the entry of attempt 3, and the other one lacks that of attempt 2.
        other.Prepare(decider.Attempt(3), Do.Put("rye", "alone"));
        var last = other.Write(new FinishOperation(decider.Attempt(3), IsCommit: true));
        decider.Decide(decider.Attempt(2), last + 1, BatchOperation.Of([], [Do.Put("fig", "alone")]));
        var report = await AssembleAsync(decider, other);

        Assert.Equal(["whole", "alone", "whole", "alone"], KeysOf("orders").Values);
        Assert.Equal(
            [
                $"1 transaction may be TORN: shard orders/0 has its part, and the copy of orders/1 ends before its own: "
                    + $"{decider.Attempt(2)}",
                $"1 transaction may be TORN: shard orders/1 has its part, and the copy of orders/0 ends before its own: "
                    + $"{decider.Attempt(3)}",
            ],
            report.ReplaceLineEndings("\n").Split('\n').Where(static line => line.Contains("TORN", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task The_export_has_every_command_and_row_of_transactions()
    {
        var (decider, other) = await OpenLogsAsync();
        var (first, second) = (decider.Attempt(1), decider.Attempt(2));
        var prepared = other.Prepare(first, Do.Put("pear", "3"));
        other.Write(new FinishOperation(second, IsCommit: false));
        decider.Decide(first, prepared, BatchOperation.Of([], [Do.Delete("apple")]));
        decider.Write(new AskOperation(second));
        decider.Add(new ForgetDecisionsCommand([second]));
        decider.Write(new DecideOperation(second, new("a"u8.ToArray(), [], [], []), [], SessionOutcome.TooManyTransactions, []));
        await SaveAsync(decider, other);

        await DoAsync("store", "verify", PathOf("east"));
        await DoAsync("store", "info", PathOf("east"));
        var exported = await DoAsync("store", "export", PathOf("east"), "--log", "--state");
        const string Put = """ "if":[],"then":[{"op":"put","key":"pear","value":"3"}],"else":[]}""";
        Assert.All(
            (string[])
            [
                $$""" "key":"","attempt":"{{first}}",{{Put.Trim()}}""",
                $$""" "attempt":"{{first}}","participants":[1],"vote":"applied","if":[],"then":[{"op":"delete","key":"apple"}]""",
                $$""" "attempt":"{{second}}","commit":false}""",
                $$""" "op":"forgetDecisions","attempts":["{{second}}"]}""",
                $$"""{"type":"intent","replica":"orders/1@east","attempt":"{{first}}","preparedAt":{{prepared}},{{Put.Trim()}}""",
                $$"""{"type":"decision","replica":"orders/0@east","attempt":"{{first}}","participants":[1]}""",
                """{"type":"transactionMark","replica":"orders/0@east"}""",
                """ "outcome":"tooManyTransactions" """,
                """ "op":"prepare" """, """ "op":"decide" """, """ "op":"finish" """, """ "op":"ask" """,
            ],
            part => Assert.Contains(part.Trim(), exported, StringComparison.Ordinal));
        Assert.DoesNotMatch("payloadBase64|rowBase64", exported);
    }

    [Fact]
    public void Verify_finds_rows_of_transactions_that_cannot_be_right()
    {
        var (check, replica, attempt) = (new KeyValueContentCheck(), new ReplicaName("orders/0@east"), new AttemptId(0, 1, 1));
        var intent = new StateRow(StateRows.IntentKey(attempt), StateRows.EncodeIntent(new(7), BatchOperation.Of([], [Do.Delete("k")])));
        var overdue = new StateRow(StateRows.LeaseKey(new(2)), StateRows.Encode(new LeaseRecord(0, new(3), 1)));

        Assert.Contains("not the mark", check.ProblemOf(replica, new(9), intent), StringComparison.Ordinal);
        Assert.All(
            [new(StateRows.TransactionMarkKey, StateRows.TransactionMark), overdue, intent, DecisionWith(1)],
            (StateRow row) => Assert.Null(check.ProblemOf(replica, new(9), row)));
        Assert.Contains("prepared at index 7, but applied is 6", check.ProblemOf(replica, new(6), intent), StringComparison.Ordinal);
        Assert.Contains("names the shards [0]", check.ProblemOf(replica, new(9), DecisionWith(0)), StringComparison.Ordinal);
        Assert.NotNull(check.ProblemOf(replica, new(9), new(intent.Key, intent.Value[..^1])));

        StateRow DecisionWith(int shard) => new(StateRows.DecisionKey(attempt), StateRows.Encode(new Decision(attempt, [shard])));
    }

    private async Task<(LogEnd Decider, LogEnd Other)> OpenLogsAsync()
    {
        Unpack("0.2.0");
        var logs = new List<LogEnd>();
        await ChangeAsync("east", async store =>
        {
            foreach (var name in (ReplicaName[])[new("orders/0@east"), new("orders/1@east")])
            {
                await using var replica = (await store.OpenAsync(name, null))!;
                logs.Add(new(name, replica.Recovered.Entries[^1].Id));
            }
        });
        return (logs[0], logs[1]);
    }

    private Task SaveAsync(params LogEnd[] logs) => ChangeAsync("east", async store =>
    {
        foreach (var log in logs)
        {
            await using var replica = (await store.OpenAsync(log.Name, null))!;
            await replica.WriteAsync(new() { Entries = [.. log.Entries] });
        }
    });

    private async Task<string> AssembleAsync(params LogEnd[] logs)
    {
        await SaveAsync(logs);
        var report = await DoAsync(["backup", "assemble", Backups.Path, .. await SalvageAsync("east")]);
        await DoAsync("backup", "verify", Backups.Path);
        return report;
    }

    /// <summary>Entries that follow those of a stored log. They begin with a session.</summary>
    private sealed class LogEnd
    {
        private readonly EntryId before;
        private readonly SessionId session;

        public LogEnd(ReplicaName name, EntryId before)
        {
            (Name, this.before) = (name, before);
            session = new(Add(OpenSessionCommand.Instance));
        }

        public ReplicaName Name { get; }

        public List<LogEntry> Entries { get; } = [];

        public AttemptId Attempt(ulong number) => new(0, before.Term.Value, number);

        public ulong Add(KeyValueCommand command)
        {
            var index = before.Index.Value + (ulong)Entries.Count + 1;
            Entries.Add(new(new(before.Term, new(index)), EntryKind.Command, KeyValueCommandCodec.Encode(command)));
            return index;
        }

        public ulong Write(WriteOperation operation) =>
            Add(new Server.StateMachine.WriteCommand(session, new((ulong)Entries.Count), operation) { ClockMilliseconds = 1 });

        public ulong Prepare(AttemptId attempt, params WriteOperation[] steps) =>
            Write(new PrepareOperation(attempt, BatchOperation.Of([], steps)));

        public void Decide(AttemptId attempt, ulong preparedAt, BatchOperation part) =>
            Write(new DecideOperation(attempt, part, [1], SessionOutcome.Applied, [new(), new(Number: (long)preparedAt)]));
    }
}
