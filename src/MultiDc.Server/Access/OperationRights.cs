using System.Collections.Immutable;
using System.Text;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>A right that a request needs and the user lacks.</summary>
/// <param name="Right">The right.</param>
/// <param name="Key">The key, prefix or guard. Null: the whole keyspace.</param>
internal readonly record struct MissingRight(AccessRight Right, ReadOnlyMemory<byte>? Key)
{
    private const int MostShown = 60;

    /// <summary>What the user may not do, such as <c>write 'a' in keyspace 'orders'</c>.</summary>
    public string Describe(string keyspace)
    {
        var verb = AccessRecordJson.NameOf(Right);
        return Right == AccessRight.Admin ? $"administer keyspace '{keyspace}'"
            : Key is null ? $"{verb} in keyspace '{keyspace}'"
            : Key is { Length: 0 } ? $"{verb} all keys of keyspace '{keyspace}'"
            : $"{verb} {Shown(Key.Value.Span)} in keyspace '{keyspace}'";
    }

    private static string Shown(ReadOnlySpan<byte> key) =>
        key.Length <= MostShown && !key.ContainsAnyExceptInRange((byte)' ', (byte)'~') ? $"'{Encoding.ASCII.GetString(key)}'"
            : $"a key of {key.Length} bytes";
}

/// <summary>Decides which right an operation needs. Pure.</summary>
internal static class OperationRights
{
    /// <summary>Returns the first right that a write needs and the user lacks. Null if he has all.</summary>
    /// <remarks>
    /// What is not well formed passes, because it is rejected afterwards. Leases that a write ends are another matter, see
    /// <see cref="ReplicaAccess"/>.
    /// </remarks>
    public static MissingRight? FindMissing(KeyspaceRights rights, WriteOperation? operation)
    {
        if (operation is null || rights.Has(AccessRight.Write))
        {
            return null;
        }

        // The leader checks the write itself. As for a retry, ReplicaAccess checks whose session it is.
        if (operation is AwaitOutcomeOperation)
        {
            return rights.HasSome(AccessRight.Write) ? null : new(AccessRight.Write, null);
        }

        // All prefixes of a keyspace share the guards of a shard. So a guard counts as a key with its name.
        if (operation.Guard?.Name is { } guard && Find(rights, AccessRight.Write, Encoding.UTF8.GetBytes(guard)) is { } missing)
        {
            return missing;
        }

        if (operation is TrackOperation { Index: { IndexPrefix: { } indexPrefix, StatePrefix: { } statePrefix } })
        {
            return Find(rights, AccessRight.Write, Encoding.UTF8.GetBytes(indexPrefix))
                ?? Find(rights, AccessRight.Write, Encoding.UTF8.GetBytes(statePrefix));
        }

        return operation is BatchOperation batch ? FindMissing(rights, batch) : Find(rights, AccessRight.Write, operation.Key);
    }

    private static MissingRight? FindMissing(KeyspaceRights rights, BatchOperation batch)
    {
        foreach (var condition in batch.If.IsDefault ? [] : batch.If)
        {
            if (condition is not null && Find(rights, AccessRight.Read, condition.Key) is { } missing)
            {
                return missing;
            }
        }

        foreach (var branch in (ReadOnlySpan<ImmutableArray<WriteOperation>>)[batch.Then, batch.Else])
        {
            foreach (var step in branch.IsDefault ? [] : branch)
            {
                var missing = step switch
                {
                    // A batch in a batch is not well formed.
                    null or BatchOperation => null,
                    GetOperation => Find(rights, AccessRight.Read, step.Key),
                    FenceOperation { Name: { } name } => Find(rights, AccessRight.Write, Encoding.UTF8.GetBytes(name)),
                    _ => Find(rights, AccessRight.Write, step.Key),
                };
                if (missing is not null)
                {
                    return missing;
                }
            }
        }

        foreach (var index in batch.Maintains ?? [])
        {
            if (index?.IndexPrefix is { } prefix && Find(rights, AccessRight.Write, Encoding.UTF8.GetBytes(prefix)) is { } missing)
            {
                return missing;
            }
        }

        // Any key can name the batch's shard. But who may only read should not make log entries.
        return rights.HasSome(AccessRight.Write) ? null : new(AccessRight.Write, batch.Key);
    }

    /// <summary>The leases that a write renews, ends, or binds a key to. A time to live is none: it affects only its key.</summary>
    public static IEnumerable<LeaseId> LeasesOf(WriteOperation? operation) => operation switch
    {
        RevokeLeaseOperation revoke => [revoke.Lease],
        KeepAliveOperation { Leases.IsDefault: false } keep => keep.Leases.Take(LeaseLimits.MaxLeasesOfCall),
        PutOperation { Lease.Value: > 0 } put when !KeyExpiry.IsTime(put.Lease) => [put.Lease],
        BatchOperation { Then.IsDefault: false, Else.IsDefault: false } batch => batch.Then.Concat(batch.Else).OfType<PutOperation>()
            .Select(static put => put.Lease).Where(static lease => lease.Value > 0 && !KeyExpiry.IsTime(lease) && !NewLease.Is(lease)),
        _ => [],
    };

    /// <summary>Null if the user has the right for a key, or for all keys with a prefix.</summary>
    public static MissingRight? Find(KeyspaceRights rights, AccessRight right, ReadOnlyMemory<byte> key) =>
        rights.Covers(right, key.Span) ? null : new(right, key);
}
