namespace MultiDc.Consul.Following;

/// <summary>Makes sure that the keyspace exists, and has one shard: indexes and transactions need one order of all changes.</summary>
internal sealed class KeyspaceCheck(Store store)
{
    // Whoever drops the keyspace wants it gone, or wants to restore it.
    private bool mayCreate = true;

    public async Task RequireAsync(CancellationToken cancellationToken)
    {
        var name = store.Keyspace;
        var advice = $"multidc keyspace create {name} --shards 1";
        var ring = await store.Client.GetRingAsync(cancellationToken)
            ?? throw RefusedException.Of(RejectionReason.Unavailable, "no datacenter returned the list of keyspaces");

        mayCreate &= !ring.TryGetKeyspace(name, out var keyspace) && ring.DroppedKeyspaces.All(dropped => dropped.Keyspace.Name != name);
        if (keyspace is { ShardCount: not 1 })
        {
            throw Missing($"keyspace '{name}' has {keyspace.ShardCount} shards, and Consul's API needs one with a single shard");
        }

        if (keyspace is null && !mayCreate)
        {
            throw Missing($"keyspace '{name}' was dropped. Restore it, or create it again: {advice}");
        }

        var wanted = new Ring.KeyspaceDescriptor(name, 1, default) { Purpose = Ring.KeyspacePurpose.Consul };
        switch (keyspace is null ? await store.Client.CreateKeyspaceAsync(wanted, cancellationToken) : null)
        {
            case Rejected rejected:
                throw Missing(
                    $"keyspace '{name}' does not exist, and could not be created: {rejected.Detail}. An administrator can: {advice}");
            case Unknown unknown:
                throw RefusedException.Of(RejectionReason.Unavailable, unknown.Detail);
        }

        mayCreate = false;
    }

    private static RefusedException Missing(string detail) => RefusedException.Of(RejectionReason.UnknownKeyspace, detail);
}
