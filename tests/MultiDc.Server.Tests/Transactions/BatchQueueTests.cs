using MultiDc.Server.Transactions;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>Each letter is a key.</summary>
public sealed class BatchQueueTests
{
    private readonly BatchQueue queue = new();
    private readonly List<BatchQueue.Turn> turns = [];

    private string Admitted => string.Concat(turns.Where(static turn => turn.Task.IsCompleted).Select(static turn => turn.Number));

    [Fact]
    public void A_repeated_batch_keeps_its_place()
    {
        var (first, second, _) = (Join(1, "a"), Join(2, "a"), Join(3, "a"));
        queue.Leave(second);
        Join(2, "a");
        Assert.Equal("1", Admitted);
        queue.Leave(first);
        queue.Leave(first);
        Assert.Equal("12", Admitted);
    }

    [Fact]
    public void Only_the_first_that_waits_cannot_be_passed()
    {
        var (first, _, _, _, _) = (Join(1, "a"), Join(2, "ab"), Join(3, "ac"), Join(4, "b"), Join(5, "c"));
        Assert.Equal("15", Admitted);
        queue.Leave(first);
        Assert.Equal("125", Admitted);
    }

    [Fact]
    public void A_batch_without_a_rival_blames_none()
    {
        var progress = new BatchProgress(new(1), 1);
        Assert.EndsWith("in time: its timeout is too short", progress.Refuse().Detail);
        progress.NoteVotes([(3, new Unknown("slow"))], TimeSpan.FromMilliseconds(600));
        Assert.EndsWith("in time: shard 3 did not prepare within the 600 ms that the timeout left: slow", progress.Refuse().Detail);
    }

    private BatchQueue.Turn Join(int number, string keys)
    {
        turns.Add(queue.Join(number, keys.Select(static key => new ReadOnlyMemory<byte>([(byte)key]))));
        return turns[^1];
    }
}
