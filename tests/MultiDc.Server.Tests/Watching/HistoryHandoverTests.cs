using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Tests.Replication;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Watching;

/// <summary>What a watcher can rely on when a history begins or ends.</summary>
public sealed class HistoryHandoverTests
{
    private const string ChunkHex =
        "20E8C00101050103C101010121E820E80001E021000321E820E80005E031013B24C946294D756C746944632E57617463684576656E745B"
        + "5D000321E840036121E840036141030021E80003E021E80005E0010721E8000FE0E0C101E0E0C101E0E00103E0E0";

    private static readonly Change[] Changes =
    [
        Put(2, "a"), Put(4, "a"), Put(4, "b"), new(new(5), Writes.Bytes("a"), null, default, 0, new Revision(4)), Put(8, "c"),
    ];

    [Theory]
    [InlineData(1, 5)]
    [InlineData(200, 4)]
    [InlineData(400, 4)]
    [InlineData(600, 2)]
    [InlineData(800, 0)]
    public void A_snapshot_brings_the_whole_revisions_that_fit(int maxBytes, ulong after)
    {
        var (sender, receiver) = (new ChangeHistory(), new ChangeHistory());
        sender.Add(Changes, new(8));
        receiver.BeginAt(new(6), sender.ReadRecent(new(6), maxBytes));
        Assert.Equal((after, 6UL), (receiver.CompactedTo.Value, receiver.UpTo.Value));
        Assert.Equal(
            Changes[..^1].Where(change => change.Revision.Value > after).Select(static change => change.ToEvent()),
            receiver.Read(WatchFilter.Prefix(default), new(after), 10_000).Revisions.SelectMany(static each => each.Events));

        Assert.Null(sender.ReadRecent(new(9), maxBytes));
        sender.Close();
        Assert.Null(sender.ReadRecent(new(6), maxBytes));
    }

    [Theory]
    [InlineData(10_000, 3)]
    [InlineData(1, 0)]
    public void A_waiter_passes_neither_its_change_nor_those_that_were_forgotten_unseen(int maxBytes, ulong unchangedUpTo)
    {
        var history = new ChangeHistory(new() { MaxBytes = maxBytes });
        var waiter = history.TryWait(WatchFilter.Key(Writes.Bytes("b")), default)!;
        history.Add(Changes, new(8));
        history.Close();
        Assert.Equal(unchangedUpTo, history.UnchangedUpTo(waiter, default).Value);
    }

    [Fact]
    public void The_changes_of_a_chunk_are_written_as_ever()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var history = new ChangeHistory();
        history.Add(Changes, new(8));
        var chunk = new SnapshotChunk(null!, 1, true, null!) { Changes = history.ReadRecent(new(2), 200) };
        var serializer = services.GetRequiredService<Serializer<SnapshotChunk>>();
        var bytes = serializer.SerializeToArray(chunk);
        Assert.Equal(ChunkHex, Convert.ToHexString(bytes));

        // With a higher number the field is unknown, and is skipped.
        bytes[12] += 5;
        Assert.Equal(chunk with { Changes = null }, serializer.Deserialize(bytes));
    }

    private static Change Put(ulong revision, string key) => new(new(revision), Writes.Bytes(key), new byte[1], new(1), 3, null, new(7));
}
