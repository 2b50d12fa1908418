using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.StateMachine.OperationDraft;

namespace MultiDc.Server.Tests.StateMachine;

public sealed class PrefixTests
{
    // Replicas apply the same entries in different groups.
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1000)]
    public void A_count_is_right_however_many_entries_are_applied_together(int together)
    {
        var (machine, random, keys, expected) = (new Machine(), new Random(1), new HashSet<string>(), new List<bool>());
        var (session, commands) = (machine.Apply(OpenSessionCommand.Instance).Session!.Value, new List<KeyValueCommand>());
        for (var sequence = 1UL; sequence <= 500; sequence++)
        {
            var (key, guess, isPut) = (random.GetString("abc", random.Next(1, 3)), random.Next(5), random.Next(2) == 0);
            expected.Add(keys.Count(static one => one[0] == 'b') == guess);
            _ = isPut ? keys.Add(key) : keys.Remove(key);
            WriteOperation[] write = [isPut ? new PutOperation(Bytes(key), default) : new DeleteOperation(Bytes(key))];
            commands.Add(new WriteCommand(session, new(sequence), BatchOperation.Of([Compare.KeyCount(Bytes("b"), guess)], write, write)));
        }

        Assert.Equal(
            expected, commands.Chunk(together).SelectMany(machine.Apply).Select(static one => ((AppliedBatch)one.Result).Succeeded));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1000)]
    public void Deleting_a_prefix_equals_deleting_each_of_its_keys(int together)
    {
        string[] keys = ["a", "b", "ba", "bb", "c"];
        WriteOperation[] each = [.. keys[1..4].Select(static key => new DeleteOperation(Bytes(key)))];
        Assert.Equal(Run(each), Run([new DeletePrefixOperation(Bytes("b"))]));

        List<string> Run(WriteOperation[] deletion)
        {
            var (machine, random, seen) = (new Machine(), new Random(1), new List<string>());
            var session = machine.Apply(OpenSessionCommand.Instance).Session!.Value;
            machine.Apply(new WriteCommand(session, new(1), new GrantLeaseOperation(Bytes("a"), TimeSpan.FromMinutes(1))));
            foreach (var some in Enumerable.Range(2, 300).Chunk(together))
            {
                var results = machine.Apply(some.Select(at => new WriteCommand(
                    session, new((ulong)at), BatchOperation.Of(null, Enumerable.Range(0, 4).SelectMany(_ => Step())))));
                Assert.All(results, static one => Assert.IsType<AppliedBatch>(one.Result));
                seen.AddRange(machine.Changes.Select(static one => $"{Convert.ToHexString(one.Key.Span)} {one}").Order());
            }

            // The rows of the lease must be right too.
            machine.Apply(new WriteCommand(session, new(1000), new RevokeLeaseOperation(Bytes("a"), new(2))));
            return [.. seen, .. machine.Changes.Select(static one => Convert.ToHexString(one.Key.Span))];

            WriteOperation[] Step() => random.Next(6) == 0 ? deletion
                : [new PutOperation(Bytes(keys[random.Next(5)]), default) { Lease = new(2 * (ulong)random.Next(2)) }];
        }
    }

    [Fact, Trait("Tier", "cluster")]
    public void Prefixes_with_too_many_bytes_stay()
    {
        var (machine, value, sequence) = (new Machine(), new byte[KeyLimits.MaxValueBytes], 0UL);
        var session = machine.Apply(OpenSessionCommand.Instance).Session!.Value;
        Assert.All(Enumerable.Range(0, 129), at => Assert.IsType<Applied>(Apply(new PutOperation(Bytes($"{at / 128}/{at}"), value))));
        Assert.Equal(RejectionReason.OutOfRange, Assert.IsType<Rejected>(Delete("1", "0")).Reason);
        Assert.IsType<AppliedBatch>(Delete("0"));
        Assert.Equal(128, machine.Changes.Count);

        WriteResult Apply(WriteOperation operation) => machine.Apply(new WriteCommand(session, new(++sequence), operation)).Result;

        WriteResult Delete(params string[] all) =>
            Apply(BatchOperation.Of(null, all.Select(static one => new DeletePrefixOperation(Bytes(one)))));
    }

    [Fact]
    public async Task A_page_of_keys_is_not_filled_by_their_values()
    {
        var machine = new Machine();
        var session = machine.Apply(OpenSessionCommand.Instance).Session!.Value;
        machine.Apply(Enumerable.Range(1, 30).Select(
            at => new WriteCommand(session, new((ulong)at), new PutOperation(Bytes($"k{at}"), new byte[100_000]))));
        var page = await KeyValueReader.ScanAsync(machine.State, new(Bytes("k"), null, 100, default) { KeysOnly = true });
        Assert.Equal((30, 0), (page.Entries.Count, page.Entries.Sum(static one => one.Value.Length)));
    }
}
