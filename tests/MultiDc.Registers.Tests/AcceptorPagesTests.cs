using MultiDc.Raft.Paxos;
using MultiDc.Server.Registers;

namespace MultiDc.Registers.Tests;

public sealed class AcceptorPagesTests
{
    [Fact]
    public void A_merge_has_the_latest_state_and_the_greatest_promise_and_ends_with_the_shortest_page()
    {
        var (rows, hasMore) = AcceptorPages.Merge(
        [
            new([Row(1, promised: 9, accepted: 2), Row(3, promised: 4, accepted: 0), Row(7, 1, 1)], false, true, null),
            new([Row(1, promised: 5, accepted: 5), Row(2, 1, 1), Row(5, 1, 1)], true, true, null),
        ]);

        Assert.True(hasMore);
        Assert.Equal(
            ["1: 9 5 5", "2: 1 1 1", "3: 4 0 0", "5: 1 1 1"],
            rows.Select(static at => $"{at.Key.Span[0]}: {at.Row.Promised.Round} {at.Row.Accepted.Round} {at.Row.State.Value.Span[0]}"));
    }

    private static KeyValueEntry Row(byte key, byte promised, byte accepted) => new(
        new[] { key }, PaxosCodec.Encode(new Acceptor(new(promised, 0), new(accepted, 0), new(new[] { accepted }, []))),
        default, default, 1);
}
