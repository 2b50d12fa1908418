using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using static MultiDc.Server.Tests.StateMachine.OperationDraft;

namespace MultiDc.Server.Tests.StateMachine;

public sealed class KeyCountTests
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
}
