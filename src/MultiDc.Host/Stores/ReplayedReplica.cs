using MultiDc.Raft;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Host.Stores;

/// <summary>
/// A replica of a stopped store after its whole log was applied, in memory. A killed silo has its last writes only in the log. The stored
/// commit index lags, so entries beyond it may have been acknowledged too.
/// </summary>
/// <param name="State">The rows.</param>
/// <param name="Last">The last entry that the rows contain. Zero if the log cannot tell.</param>
/// <param name="Configuration">The members as of that entry.</param>
/// <param name="HasWithheldEntries">True if the log has entries as a witness gets them.</param>
/// <param name="Problem">Why the rest of the log was not applied. Null if all was.</param>
internal sealed record ReplayedReplica(
    OverlaidState State, EntryId Last, GroupConfiguration Configuration, bool HasWithheldEntries, string? Problem)
{
    /// <summary>Replays a replica. <paramref name="onEntry"/> gets each entry of the log that the state then contains.</summary>
    public static async Task<ReplayedReplica> OfAsync(
        IStoppedStore store, StoredReplica replica, Action<LogEntry>? onEntry, CancellationToken cancellationToken)
    {
        var state = new OverlaidState(store, replica);
        var (last, configuration) = (replica.LogStart.LastIncluded, replica.LogStart.Configuration);
        var isWithheld = false;
        string? problem = null;
        try
        {
            if (replica.Applied < last.Index)
            {
                throw new FormatException($"its state ends before that, at {replica.Applied}");
            }

            KeyValueStateMachine? machine = null;
            foreach (var entry in store.EntriesOf(replica, last.Index))
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (entry.Index.Value != last.Index.Value + 1)
                {
                    throw new FormatException("the log has a hole");
                }

                var members = entry.Kind == EntryKind.Configuration ? ConfigurationCodec.Decode(entry.Payload) : configuration;
                if (entry.Index > replica.Applied)
                {
                    // One by one, so that an entry that cannot be read leaves the state of the one before.
                    machine ??= await LoadAsync(store, replica, state).ConfigureAwait(false);
                    await machine.ApplyAsync([entry]).ConfigureAwait(false);
                }

                onEntry?.Invoke(entry);
                (last, configuration) = (entry.Id, members);
                isWithheld |= entry.Kind == EntryKind.WithheldCommand;
            }

            if (last.Index < replica.Applied)
            {
                throw new FormatException($"the log ends there, but its state goes up to {replica.Applied}");
            }
        }
        catch (Exception exception) when (exception is StoreCorruptedException or FormatException or CodecException)
        {
            problem = $"its log cannot be applied after entry {last.Index}: {exception.Message}";

            // If the state is ahead of the readable log, its term is at least that of the log.
            last = state.Applied < last.Index ? EntryId.Zero : new(last.Term, state.Applied);
        }

        return new(state, last, configuration, isWithheld, problem);
    }

    private static async Task<KeyValueStateMachine> LoadAsync(IStoppedStore store, StoredReplica replica, OverlaidState state)
    {
        var shard = ReplicaAddress.TryParse(replica.Name.Value, out var address)
            ? await new ReplicaRecords(new StoppedRecords(store)).GetDescriptorAsync(address).ConfigureAwait(false)
            : null;
        var machine = new KeyValueStateMachine(state, shard?.Range ?? throw new FormatException("the store lacks the range of its keys"));
        await machine.LoadAsync().ConfigureAwait(false);
        return machine;
    }
}
