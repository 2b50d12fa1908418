using System.Collections.Concurrent;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>
/// Gives leases their owners, and remembers them for all replicas of the silo. A lease keeps its owner, and no id is used twice. So a lease
/// is read once, and not for each key that is bound to it.
/// </summary>
internal sealed class LeaseOwners(AccessGate gate)
{
    /// <summary>The greatest number of leases that are remembered.</summary>
    public const int MaxRemembered = 50_000;

    // The owner of what code in a silo's process asks for. No user can have this name.
    private const string Silos = AccessRole.Everybody;

    // Null: the read has found no owner.
    private readonly ConcurrentDictionary<(ShardId Shard, LeaseId Lease), Task<LeaseReply?>> known = new();
    private int count;

    /// <summary>The grant with its caller as the owner, if rights are checked.</summary>
    public GrantLeaseOperation WithOwner(GrantLeaseOperation grant, ShardId shard, byte[]? ticket)
    {
        if (!gate.IsOn)
        {
            return grant;
        }

        var caller = gate.Identify(ticket);
        return gate.RightsOf(caller, Names.KeyspaceOf(shard.Keyspace)) is not { } rights ? grant : grant with
        {
            Owner = new(caller.IsSilo ? Silos : caller.Name, gate.Mode == AccessMode.Enforce && !rights.Has(AccessRight.Write)),
        };
    }

    /// <summary>Finds out whose lease it is. Only a lease without an owner comes with its keys.</summary>
    /// <param name="shard">The shard of the lease.</param>
    /// <param name="request">The lease, and the time limit.</param>
    /// <param name="read">Reads the lease.</param>
    public async Task<LeaseReply> FindAsync(ShardId shard, LeaseReadRequest request, Func<LeaseReadRequest, Task<LeaseReply>> read)
    {
        // Only an owner is good for others. Whether the lease exists, and its keys, may have changed since that read began.
        var key = (shard, request.Lease);
        if (known.TryGetValue(key, out var earlier) && await earlier is { } remembered)
        {
            return remembered;
        }

        var reading = new TaskCompletionSource<LeaseReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        known.TryAdd(key, reading.Task);
        LeaseReply? owned = null;
        try
        {
            var reply = await read(request);
            owned = reply.Lease is { Owner: not null } lease ? reply with { Lease = lease with { Keys = [] } } : null;
            return owned ?? reply;
        }
        finally
        {
            if (owned is null)
            {
                known.TryRemove(KeyValuePair.Create(key, reading.Task));
            }
            else if (Interlocked.Increment(ref count) > MaxRemembered)
            {
                // Those that still exist are read again.
                known.Clear();
                Volatile.Write(ref count, 0);
            }

            reading.SetResult(owned);
        }
    }
}
