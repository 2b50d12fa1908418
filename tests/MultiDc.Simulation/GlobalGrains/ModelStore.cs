using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A linearizable keyspace with leases, which end at the earliest moment that MultiDc allows.</summary>
internal sealed class ModelStore(ModelWorld world)
{
    private readonly SortedList<string, KeyValueEntry> entries = new(StringComparer.Ordinal);
    private readonly Dictionary<LeaseId, Lease> leases = [];

    // The entry that each change has replaced, for replicas that lag.
    private readonly Dictionary<string, List<Change>> history = [];

    public event Action<WatchEvent>? Changed;

    public event Action? LeaseExpired;

    public Revision Revision { get; private set; }

    public GlobalSettings Settings { get; private set; } = GlobalSettings.Default;

    public KeyValueEntry? Find(string key) => entries.GetValueOrDefault(key);

    public KeyValueEntry? Find(ReadOnlyMemory<byte> key) => Find(Encoding.UTF8.GetString(key.Span));

    /// <summary>Reads from a replica that has the changes up to this time and this revision, and no others.</summary>
    public KeyValueEntry? FindOld(ReadOnlyMemory<byte> key, TimeSpan time, Revision atLeast)
    {
        var name = Encoding.UTF8.GetString(key.Span);
        if (history.GetValueOrDefault(name)?.Find(change => change.At > time && change.Revision.Value > atLeast.Value) is not { } missed)
        {
            return Find(name);
        }

        world.Note("StaleRead", name);
        return missed.Former;
    }

    public ulong RevisionOf(string key) => Find(key)?.ModifyRevision.Value ?? 0;

    public KeyValueEntry[] Scan(KeyInterval keys) => [.. entries.Values.Where(entry => keys.Contains(entry.Key.Span))];

    /// <inheritdoc cref="FindOld"/>
    public KeyValueEntry[] ScanOld(KeyInterval keys, TimeSpan time, Revision atLeast) =>
    [
        .. entries.Keys.Union(history.Keys).Order(StringComparer.Ordinal).Select(Encoding.UTF8.GetBytes).Where(key => keys.Contains(key))
            .Select(key => FindOld(key, time, atLeast)).OfType<KeyValueEntry>(),
    ];

    public WriteResult Write(WriteOperation operation)
    {
        Revision = new(Revision.Value + 1);
        switch (operation)
        {
            case GrantLeaseOperation grant:
                Renew(new(Revision.Value), grant.Ttl);
                return new Applied(Revision);
            case KeepAliveOperation { Leases: [var id] }:
                if (leases.TryGetValue(id, out var lease))
                {
                    Renew(id, lease.TimeToLive);
                }

                return new AppliedKeepAlive(Revision, lease is null ? [id] : []);
            case RevokeLeaseOperation revoke:
                End(revoke.Lease);
                return new Applied(Revision);
            case BatchOperation { Then: [PutOperation { Lease.IsNone: false } put] } when !leases.ContainsKey(put.Lease):
                return new Rejected(RejectionReason.LeaseNotFound, "the lease has ended");
            case BatchOperation batch:
                var holds = batch.If.All(condition => condition.HoldsOf(Find(condition.Key)));
                return new AppliedBatch(Revision, holds, [.. (holds ? batch.Then : batch.Else).Select(Apply)]);
            default:
                Apply(operation);
                return new Applied(Revision);
        }
    }

    /// <summary>Replaces all keys. As in a real restore, revisions continue to increase.</summary>
    public void Restore(KeyValueEntry[] backup)
    {
        entries.Clear();
        Array.ForEach(backup, entry => Write(new PutOperation(entry.Key, entry.Value)));

        // No replica of the restored keyspace has an earlier state.
        history.Clear();
    }

    // Stream events follow a line of text.
    private static string FirstLineOf(ReadOnlyMemory<byte> value) => Encoding.UTF8.GetString(value.Span).Split('\n')[0];

    private StepResult Apply(WriteOperation step)
    {
        switch (step)
        {
            case GetOperation:
                return new(Find(step.Key));
            case PutOperation put:
                Put(put.Key, put.Value, put.Lease);
                break;
            case ExpiringPutOperation put:
                Renew(new(Revision.Value), put.TimeToLive.Length);
                Put(put.Key, put.Value, new(Revision.Value));
                world.Note("Reserved");
                break;
            case DeleteOperation:
                Delete(step.Key);
                break;
            default:
                throw new NotSupportedException($"The model lacks {step.GetType().Name}.");
        }

        return new();
    }

    private void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, LeaseId lease)
    {
        var name = Encoding.UTF8.GetString(key.Span);
        var former = Find(name);
        Remember(name, former);
        var entry = entries[name] = new(key, value, former?.CreateRevision ?? Revision, Revision, (former?.Version ?? 0) + 1, lease);
        if (name == GrainWorld.Keys.GlobalSettings)
        {
            Settings = StoredValue.JsonOf<GlobalSettings>(entry);
        }

        // A lock's value begins with a word that no seed determines.
        world.Log.Tell($"put {name} at {Revision} {(lease.IsNone ? FirstLineOf(value) : "with a lease")}");
        Changed?.Invoke(new(key, entry, former?.ModifyRevision));
    }

    private void Delete(ReadOnlyMemory<byte> key)
    {
        var name = Encoding.UTF8.GetString(key.Span);
        if (entries.Remove(name, out var former))
        {
            Remember(name, former);
            world.Note(name.StartsWith(GrainWorld.Keys.SiloStatus(""), StringComparison.Ordinal) ? "Swept" : "Deleted", name);
            Changed?.Invoke(new(key, null, former.ModifyRevision));
        }
    }

    private void Remember(string key, KeyValueEntry? former)
    {
        history.TryAdd(key, []);
        history[key].Add(new(world.Now, Revision, former));
    }

    private void Renew(LeaseId id, TimeSpan timeToLive)
    {
        var renewed = leases[id] = new(timeToLive, Revision);
        world.Events.After(timeToLive, () =>
        {
            if (leases.GetValueOrDefault(id) == renewed)
            {
                world.Note("LeaseExpired", id);
                End(id);
                LeaseExpired?.Invoke();
            }
        });
    }

    private void End(LeaseId id)
    {
        leases.Remove(id);
        entries.Values.Where(entry => entry.Lease == id).ToList().ForEach(entry => Delete(entry.Key));
    }

    private sealed record Change(TimeSpan At, Revision Revision, KeyValueEntry? Former);

    private sealed record Lease(TimeSpan TimeToLive, Revision RenewedAt);
}
