using System.Text;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>
/// Computes the events that a watch of a prefix must return, from the log in a stopped silo's store. It does not use the code of the state
/// machine, but has the rules again: a repeated write of a session counts once, and deleting an absent key changes nothing. It supports
/// only puts and deletes, because the drill writes nothing else.
/// </summary>
internal static class LoggedChanges
{
    /// <summary>
    /// The changes after a revision, in order, in the form of <see cref="StreamWatcher.Describe(ulong, string, string?)"/>.
    /// </summary>
    /// <exception cref="DrillFailedException">The log does not go back that far.</exception>
    public static IReadOnlyList<string> Read(StoreInspection store, ReplicaAddress replica, string prefix, ulong after)
    {
        var stored = store.Describe(new(replica.ToString()));
        var start = stored.LogStart.LastIncluded.Index.Value;
        if (start > after)
        {
            throw new DrillFailedException($"the log of {replica} begins at {start}, and watchers began at {after}: it was compacted. Start the datacenters again with more --shards, or use a lower --rate");
        }

        var log = new List<(ulong, StoredContent)>();
        store.ReadLog(stored, entry =>
        {
            if (entry.Kind == EntryKind.Command)
            {
                log.Add((entry.Index.Value, StoredContent.OfCommand(entry.Payload)));
            }
        });
        return ChangesOf(log, prefix, after);
    }

    internal static IReadOnlyList<string> ChangesOf(IEnumerable<(ulong Index, StoredContent Command)> log, string prefix, ulong after)
    {
        var changes = new List<string>();
        var sessions = new Dictionary<SessionId, ulong>();
        var present = new HashSet<string>();
        foreach (var (index, command) in log)
        {
            if (command is not StoredWrite write || write.Sequence.Value <= sessions.GetValueOrDefault(write.Session))
            {
                continue;
            }

            sessions[write.Session] = write.Sequence.Value;
            var key = Encoding.UTF8.GetString(write.Operation.Key.Span);
            if (!key.StartsWith(prefix, StringComparison.Ordinal))
            {
                continue;
            }

            var value = write.Operation is PutOperation put ? Encoding.UTF8.GetString(put.Value.Span) : null;
            if (value is not null)
            {
                present.Add(key);
            }
            else if (!present.Remove(key))
            {
                continue;
            }

            if (index > after)
            {
                changes.Add(StreamWatcher.Describe(index, key, value));
            }
        }

        return changes;
    }
}
