using System.Text;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Tests.Backups;

/// <summary>A delete of an absent key is in the history, but only a watch of deletes may see it.</summary>
public sealed class DeleteWatchTests
{
    private static readonly WatchFilter All = WatchFilter.Prefix(default);
    private static readonly WatchFilter Deletes = All with { OnlyDeletes = true };

    private readonly ChangeHistory history = new();

    public DeleteWatchTests()
    {
        Change put = new(new(2), "put"u8.ToArray(), "1"u8.ToArray(), new(2), 1, null);
        Change deleted = new(new(3), "deleted"u8.ToArray(), null, default, 0, new Revision(1)) { IsRequestedDelete = true };
        Change expired = new(new(4), "expired"u8.ToArray(), null, default, 0, new Revision(1));
        Change absent = new(new(2), "absent"u8.ToArray(), null, default, 0, null) { IsRequestedDelete = true };
        history.Add([put, deleted, expired], new(6), [absent, absent with { Revision = new(5) }]);
    }

    [Fact]
    public void A_watch_of_deletes_gets_those_of_clients_and_the_last_revision()
    {
        Assert.Equal(["2:absent", "3:deleted", "5:absent", "6:"], Read(history, Deletes));
        Assert.Empty(history.Read(Deletes, new(6), 10_000).Revisions);
    }

    [Fact]
    public void Other_watches_and_snapshots_get_only_changes()
    {
        var receiver = new ChangeHistory();
        receiver.BeginAt(new(6), history.ReadRecent(new(6), 10_000));

        Assert.Equal(["2:put", "3:deleted", "4:expired"], Read(history, All));
        Assert.Equal(Read(history, All), Read(receiver, All));
        Assert.Equal(new Revision(6), receiver.Read(Deletes, default, 10_000).CompactedTo);
    }

    private static IEnumerable<string> Read(ChangeHistory from, WatchFilter filter) => from.Read(filter, default, 10_000).Revisions
        .Select(static one => $"{one.Revision}:{string.Join(',', one.Events.Select(KeyOf))}");

    private static string KeyOf(WatchEvent change) => Encoding.UTF8.GetString(change.Key.Span);
}
