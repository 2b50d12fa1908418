using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Patching;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Seeding;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.StateMachine.OperationDraft;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Operation 30 of a batch.</summary>
public sealed class PatchTests
{
    private const string Key = "s/{t/1}/n";

    private static readonly byte[] First = Bytes($"{new string('a', 2_000)}first{new string('z', 2_000)}").ToArray();
    private static readonly byte[] Second = Bytes($"{new string('a', 2_000)}the next{new string('z', 2_000)}").ToArray();
    private static readonly KeyspaceDescriptor Keyspace = new("kv", 1, [new("a")]);

    private readonly Machine machine = new();
    private readonly SessionId session;
    private readonly PatchOperation patch;
    private ulong sequence;

    public PatchTests()
    {
        session = machine.Apply(OpenSessionCommand.Instance).Session!.Value;
        patch = PatchEncoder.TryEncode(new(Bytes(Key), Second), Put(First), First)!;
    }

    private BatchOperation Batch => BatchOperation.Of(null, [patch]);

    [Fact]
    public void The_row_the_watchers_and_the_size_get_the_whole_value()
    {
        var size = machine.SizeChange;

        var applied = Assert.IsType<AppliedBatch>(Apply(Batch));

        var stored = Read(machine);
        Assert.Equal(Second, stored.Value.ToArray());
        Assert.Equal((applied.Revision, 2UL), (stored.ModifyRevision, stored.Version));
        Assert.Equal(Second, Assert.Single(machine.Changes).Value!.Value.ToArray());
        Assert.Equal(Second.Length - First.Length, machine.SizeChange.Bytes - size.Bytes);
    }

    [Fact]
    public void A_retry_gets_the_first_result_although_the_base_is_gone()
    {
        var command = new WriteCommand(session, new(++sequence), Batch);
        var first = Assert.IsType<AppliedBatch>(machine.Apply(command).Result);
        machine.Reload();

        Assert.Equal(first.Revision, Assert.IsType<AppliedBatch>(machine.Apply(command).Result).Revision);
    }

    [Fact]
    public void Another_revision_is_refused_even_if_it_has_the_same_bytes()
    {
        Put(First);
        AssertRefused(Batch);
    }

    [Fact]
    public void An_absent_key_is_refused() => AssertRefused(BatchOperation.Of(null, [Do.Delete(Key), patch]));

    [Fact]
    public void What_the_same_batch_has_written_is_no_base() =>
        AssertRefused(BatchOperation.Of(null, [Do.PutBytes(Key, First), patch with { Base = new(patch.Base.Value + 1) }]));

    [Fact]
    public void Another_hash_is_refused() => AssertRefused(BatchOperation.Of(null, [Do.Put("other", "v"), patch with { Hash = 1 }]));

    [Theory]
    [InlineData(-1)]
    [InlineData(4_007)]
    [InlineData(4_009)]
    [InlineData(KeyLimits.MaxValueBytes + 1)]
    [InlineData(int.MaxValue)]
    public void Another_length_is_refused(int length) => AssertRefused(BatchOperation.Of(null, [patch with { Length = length }]));

    [Fact]
    public void A_time_to_live_is_set_as_by_a_put()
    {
        var batch = BatchOperation.Of(null, [patch with { Lease = KeyExpiry.OfLength(TimeSpan.FromMinutes(1)) }]);
        Assert.True(KeyExpiry.IsUsedBy(batch));

        machine.Apply(new WriteCommand(session, new(++sequence), batch) { ClockMilliseconds = 5 });

        Assert.True(KeyExpiry.IsDeadline(Read(machine).Lease));
    }

    [Fact]
    public void A_tracker_marks_the_state()
    {
        Apply(new TrackOperation(Bytes("k"), TrackerStep.Install, new("i/", "s/{t/", "}/n")));
        Apply(Batch);
        Assert.Equal([Key, "i/m/{t/1}"], machine.Changes.Select(static one => Text(one.Key)));
    }

    [Fact]
    public void It_waits_for_a_transaction_that_has_read_its_key()
    {
        Apply(new PrepareOperation(new(1, 1, 1), BatchOperation.Of([When.Exists(Key)], [Do.Put("other", "v")])));
        Assert.Same(KeyValueStateMachine.Held, Apply(Batch));
    }

    [Fact]
    public void An_apply_ends_when_its_patches_have_filled_its_budget()
    {
        var commands = new List<KeyValueCommand>();
        for (var at = 0UL; at < 10; at++)
        {
            var next = PatchEncoder.TryEncode(new(Bytes(Key), First), new(patch.Base.Value + at), First)!;
            commands.Add(new WriteCommand(session, new(++sequence), BatchOperation.Of(null, [next])));
        }

        machine.MaxExpandedBytes = 3 * First.Length;
        var results = machine.Apply(commands);

        Assert.Equal(3, results.Length);
        Assert.All(results, static one => Assert.IsType<AppliedBatch>(one.Result));
    }

    [Fact]
    public void Limits_and_quotas_count_the_whole_value()
    {
        var largest = patch with { Length = KeyLimits.MaxValueBytes };

        Assert.Null(OperationLimits.DescribeProblem(BatchOperation.Of(null, [largest])));
        Assert.NotNull(OperationLimits.DescribeProblem(BatchOperation.Of(null, [largest with { Length = largest.Length + 1 }])));
        Assert.NotNull(OperationLimits.DescribeProblem(BatchOperation.Of(null, [largest], [largest])));
        Assert.Null((Keyspace with { MaxValueBytes = Second.Length }).DescribeProblem(Batch));
        Assert.NotNull((Keyspace with { MaxValueBytes = Second.Length - 1 }).DescribeProblem(Batch));
        Assert.NotNull(ClientRequests.DescribeOverQuota(Keyspace.ShardAt(0), Batch, used: 10, max: 10));
    }

    [Fact]
    public void It_is_allowed_only_in_a_batch_of_one_Raft_shard_and_without_a_lease()
    {
        Assert.NotNull(OperationLimits.DescribeProblem(patch));
        Assert.NotNull(OperationLimits.DescribeProblem(Batch with { SpansShards = true }));
        Assert.NotNull(OperationLimits.DescribeProblem(BatchOperation.Of(null, [patch with { Lease = new(5) }])));
        Assert.NotNull(RegisterLimits.DescribeProblem("kv", Batch));
    }

    [Theory]
    [InlineData("s/", AccessRight.Write, true)]
    [InlineData("s/", AccessRight.Read, false)]
    [InlineData("other/", AccessRight.Write, false)]
    public void Only_a_user_who_may_write_and_read_the_key_may_patch_it(string prefix, AccessRight right, bool mayPatch)
    {
        var rights = new KeyspaceRights([new("ada", "kv", prefix, right), new("ada", "kv", "own/", AccessRight.Write)]);

        Assert.Equal(mayPatch, OperationRights.FindMissing(rights, Batch) is null);
        Assert.True(!mayPatch || rights.Covers(AccessRight.Read, patch.Key.Span));
    }

    [Theory]
    [InlineData(6, false)]
    [InlineData(7, true)]
    public void A_leader_admits_it_only_if_every_silo_can_read_it(int protocol, bool isAdmitted)
    {
        var view = new RingView(Options.Create(new MultiDcOptions { Datacenter = "a" }));
        view.Learn(new(new(1), [new("one", new("a"), 1) { Protocol = 7 }, new("two", new("b"), 1) { Protocol = protocol }], []));

        Assert.Equal(isAdmitted, view.DescribeProblem("kv", Batch) is null);
        Assert.Null(view.DescribeProblem("kv", BatchOperation.Of(null, [Do.PutBytes(Key, Second)])));
    }

    [Fact]
    public void Its_length_hides_small_differences()
    {
        var random = new Random(1);
        var lengths = Enumerable.Range(0, 600)
            .Select(count => Bytes($"{new string('a', 2_000)}{random.GetHexString(count)}{new string('z', 2_000)}"))
            .Select(value => PatchEncoder.TryEncode(new(Bytes(Key), value), new(1), First)!.Delta.Length);

        Assert.Equal([64, 128, 192, 256, 320, 384], lengths.Distinct().Order());
    }

    [Fact]
    public void Every_replica_reaches_the_same_verdict_on_any_patch()
    {
        var verdicts = Enumerable.Range((int)(TestSeed.First % 1_000_000_000), 40).SelectMany(RunReplicas).ToArray();
        Assert.InRange(verdicts.Count(static isApplied => isApplied), verdicts.Length / 5, verdicts.Length * 4 / 5);
    }

    // One replica applies entry by entry, one restarts before each, and one applies the whole log at once.
    private static List<bool> RunReplicas(int seed)
    {
        var random = new Random(seed);
        var (single, restarting, late) = (new Machine(), new Machine(), new Machine());
        var value = random.NextValue(random.Next(2_000, 20_000));
        List<KeyValueCommand> log = [OpenSessionCommand.Instance, new WriteCommand(new(1), new(1), Do.PutBytes(Key, value))];
        var results = single.Apply(log).Select(Describe).ToList();
        restarting.Apply(log);
        var verdicts = new List<bool>();
        while (log.Count < 30)
        {
            var next = random.NextChange(value);
            var present = Read(single).ModifyRevision;
            if (PatchEncoder.TryEncode(new(Bytes(Key), next), present, value) is not { } intact)
            {
                next = [.. value, .. new byte[1_024]];
                intact = PatchEncoder.TryEncode(new(Bytes(Key), next), present, value)!;
            }

            var sent = Damage(random, intact);
            log.Add(new WriteCommand(new(1), new((ulong)log.Count), BatchOperation.Of(null, [sent])));
            var result = single.Apply(log[^1]);
            results.Add(Describe(result));
            restarting.Reload();
            Assert.True(results[^1] == Describe(restarting.Apply(log[^1])), $"violation: two verdicts, seed {seed}");

            verdicts.Add(result.Result is Applied);
            value = verdicts[^1] ? next : value;
            Assert.True(Read(single).Value.Span.SequenceEqual(value), $"violation: a value that nobody wrote, seed {seed}");
            Assert.True(verdicts[^1] || result.Result is Rejected { Reason: RejectionReason.PreconditionFailed }, $"seed {seed}");
            Assert.True(verdicts[^1] || !ReferenceEquals(sent, intact), $"an intact patch was refused, seed {seed}");
        }

        Assert.True(results.SequenceEqual(late.Apply(log).Select(Describe)), $"violation: two verdicts, seed {seed}");
        Assert.True(single.Rows().SequenceEqual(restarting.Rows()) && single.Rows().SequenceEqual(late.Rows()), $"violation: seed {seed}");
        return verdicts;

        static string Describe(ApplyResult one) => one.Result is Applied applied ? $"{applied.Revision}" : $"{one.Result}";
    }

    private static PatchOperation Damage(Random random, PatchOperation intact) => random.Next(10) switch
    {
        0 => intact with { Length = random.GetItems([int.MinValue, 0, intact.Length + 1, KeyLimits.MaxValueBytes, int.MaxValue], 1)[0] },
        1 => intact with { Base = new(intact.Base.Value + (ulong)random.Next(3) - 1), Hash = intact.Hash ^ (ulong)random.Next(2) },
        2 => intact with { Delta = random.NextValue(random.Next(100)) },

        // Runs that would expand to 512 MiB.
        3 => intact with
        {
            Length = random.GetItems([KeyLimits.MaxValueBytes, 1 << 29], 1)[0],
            Delta = Convert.FromHexString($"000000000000000028B52FFD0000{string.Concat(Enumerable.Repeat("FAFFFF61", 255))}FBFFFF61"),
        },
        4 or 5 or 6 => intact with { Delta = random.NextDamage(intact.Delta.Span) },
        _ => intact,
    };

    private static KeyValueEntry Read(Machine replica) => KeyValueReader.GetAsync(replica.State, Bytes(Key)).AsTask().Result!;

    private void AssertRefused(BatchOperation batch)
    {
        var before = Read(machine);

        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(Apply(batch)).Reason);

        Assert.Equal(before.ModifyRevision, Read(machine).ModifyRevision);
        Assert.Empty(machine.Changes);
    }

    private Revision Put(byte[] value) => Assert.IsType<Applied>(Apply(Do.PutBytes(Key, value))).Revision;

    private WriteResult Apply(WriteOperation operation) => machine.Apply(new WriteCommand(session, new(++sequence), operation)).Result;
}
