using MultiDc.Backup;
using MultiDc.Host.Backups;
using MultiDc.Host.Stores;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Host.Salvage;

/// <summary>Writes the keys of all replicas of a stopped store to a file. Damage costs only the replicas that it hits.</summary>
internal sealed class StoreSalvage(IStoppedStore store, SalvageWriter file, ProgressLine progress, CancellationToken cancellationToken)
{
    private static readonly ReadOnlyMemory<byte> FirstEntry = StateRows.EntryKey([]);

    private readonly ReplicaRecords records = new(new StoppedRecords(store));

    public async Task<SalvagedStore> RunAsync()
    {
        var replicas = new List<SalvagedReplica>();
        foreach (var name in store.ListReplicas())
        {
            try
            {
                // An erased replica can look like a full one without keys.
                if (ReplicaAddress.TryParse(name.Value, out var address) && !await records.IsErasedAsync(address).ConfigureAwait(false)
                    && !await records.IsDroppedAsync(address).ConfigureAwait(false))
                {
                    replicas.Add(await SalvageAsync(address, store.Describe(name)).ConfigureAwait(false));
                }
            }
            catch (Exception exception) when (exception is StoreCorruptedException or FormatException)
            {
                replicas.Add(new(name.Value, SalvagedKind.Nothing, 0, 0) { Damage = exception.Message });
            }
        }

        using var ring = new StoredRing(new StoppedRecords(store));
        using var access = new StoredAccess(new StoppedRecords(store));
        var salvaged = new SalvagedStore(store.Identity.ClusterId, store.Identity.StoreId, replicas)
        {
            Ring = await ReadAsync(ring).ConfigureAwait(false) is { } lastRing ? RingSnapshotJson.Serialize(lastRing) : null,
            Access = await ReadAsync(access).ConfigureAwait(false) is { } lastAccess ? AccessRecordJson.Serialize(lastAccess) : null,
        };
        file.Complete(salvaged);
        return salvaged;
    }

    private async Task<T?> ReadAsync<T>(LastCopy<T> copy)
        where T : class
    {
        try
        {
            return await copy.GetAsync().ConfigureAwait(false);
        }
        catch (StoreCorruptedException exception)
        {
            progress.Notice($"The silo's own copy of the ring or the permissions is left out: {exception.Message}");
            return null;
        }
    }

    private async Task<SalvagedReplica> SalvageAsync(ReplicaAddress address, StoredReplica stored)
    {
        var transactions = new TransactionSalvage(stored.LogStart.LastIncluded);
        var replayed = await ReplayedReplica.OfAsync(store, stored, transactions.Note, cancellationToken).ConfigureAwait(false);
        var (state, last, members) = (replayed.State, replayed.Last, replayed.Configuration);
        var shard = await records.GetDescriptorAsync(address).ConfigureAwait(false);
        var member = await records.GetMemberAsync(address).ConfigureAwait(false);
        var isReplaced = await records.GetReplacedByAsync(address).ConfigureAwait(false) is not null;
        var isRolledBack = await records.GetRolledBackAsync(member, store.Identity.StoreId).ConfigureAwait(false) is not null;
        var replica = new SalvagedReplica(stored.Name.Value, SalvagedKind.Nothing, last.Term.Value, last.Index.Value)
        {
            ShardCount = shard is null ? null : ShardCountOf(address.Shard.Number, shard.Range),
            FirstKey = shard?.Range is { Hashes: null } range ? range.From.ToArray() : null,
            Damage = replayed.Problem ?? (store.Loss is { } loss ? $"its store is damaged: {loss}" : null),
        };
        if (replayed.HasWithheldEntries || members.IsWitness(member.Id) || shard?.Witnesses.Contains(address.Datacenter) == true)
        {
            return replica with { Kind = SalvagedKind.Witness };
        }

        // No leader has reached it. Or it has moved away, and its silo ended between erasing it and recording that.
        if (last.Term == Term.Zero || (isReplaced && !state.Rows(default, null).Any()))
        {
            return replica;
        }

        replica = replica with
        {
            Kind = SalvagedKind.Copy,
            CommitIndex = Math.Min(Math.Max(stored.HardState.Commit.Value, stored.Applied.Value), last.Index.Value),
            VotedFor = stored.HardState.Term == last.Term ? members.Datacenters.GetValueOrDefault(stored.HardState.VotedFor).Value : 0,
            Doubt = isReplaced ? "another store had replaced it"
                : isRolledBack ? "its store was rolled back"
                : !members.IsVoter(member.Id) ? "it was still being filled, or had left its group"
                : null,
        };
        if (address.Shard == ShardId.Ring)
        {
            return replica with { Ring = ValueOf(state, RingShard.Key), Access = ValueOf(state, AccessKeeper.Key) };
        }

        // The child of a split may lack any key until it is opened.
        if (shard is { IsChild: true }
            && state.Rows(StateRows.SplitKey, StateRows.AfterSessions).All(static row => StateRows.DecodeSplit(row.Value).OpenedAt == 0))
        {
            return replica with { Kind = SalvagedKind.Nothing };
        }

        replica = replica with { Keys = file.Add(EntriesOf(address, state)), Leases = StateRows.ReadTimesLeft(state.Rows) };
        try
        {
            // The keys of intents can have other deadlines.
            return await transactions.CompleteAsync(replayed, shard?.Range, file).ConfigureAwait(false) is not { } open ? replica
                : replica with { Transactions = open, Leases = replica.Leases.Union(StateRows.ReadTimesLeft(state.Rows)).ToDictionary() };
        }
        catch (Exception exception) when (exception is StoreCorruptedException or FormatException)
        {
            return replica with { Damage = replica.Damage ?? $"its open transactions cannot be read: {exception.Message}" };
        }
    }

    private IEnumerable<BackupEntry> EntriesOf(ReplicaAddress address, OverlaidState state)
    {
        var keys = 0L;
        foreach (var row in state.Rows(FirstEntry, StateRows.AfterEntries))
        {
            cancellationToken.ThrowIfCancellationRequested();
            keys++;
            progress.Show(() => $"{address}: {keys} keys");
            yield return BackupEntry.Of(StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value));
        }
    }

    private static byte[]? ValueOf(OverlaidState state, byte[] key) =>
        state.Rows(StateRows.EntryKey(key), StateRows.EntryKey([.. key, 0]))
            .Select(row => StateRows.DecodeEntry(key, row.Value).Value.ToArray())
            .FirstOrDefault();

    private static int? ShardCountOf(int number, KeyRange range) => range.Hashes is { } hashes
        ? Enumerable.Range(1, KeyspaceDescriptor.MaxShardCount).Cast<int?>()
            .FirstOrDefault(count => count > number && HashRange.OfShard(number, count.Value) == hashes)
        : range.Before is null ? number + 1 : null;
}
