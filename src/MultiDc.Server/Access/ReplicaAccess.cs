using System.Diagnostics.CodeAnalysis;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>
/// Checks the requests of clients to one replica, before it serves them. A request that this class does not know is refused, so a new one
/// needs a line here.
/// </summary>
/// <param name="gate">Knows callers and rights.</param>
/// <param name="owners">Knows the owners of leases.</param>
/// <param name="replica">The replica.</param>
/// <param name="readLease">Reads a lease of the shard.</param>
internal sealed class ReplicaAccess(
    AccessGate gate, LeaseOwners owners, ReplicaAddress replica, Func<LeaseReadRequest, Task<LeaseReply>> readLease)
{
    private readonly string keyspace = Names.KeyspaceOf(replica.Shard.Keyspace);

    /// <summary>Serves the call if the caller may make it. Otherwise answers why not.</summary>
    /// <param name="call">A call of <see cref="IReplicaGrain"/>.</param>
    /// <param name="serve">Serves it.</param>
    public async Task InvokeAsync(IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve)
    {
        var request = call.Request.GetArgumentCount() > 0 ? call.Request.GetArgument(0) : null;
        var caller = gate.Identify((request as ITicketedRequest)?.Ticket) with { Source = ClientAddresses.SourceOf(call) };
        if (caller.IsSilo)
        {
            await serve(call);
            return;
        }

        var policy = gate.Policy;
        await InvokeAsync(call, serve, caller, gate.RightsOf(caller, keyspace) ?? KeyspaceRights.None, request);

        // The caller may have lost his right or his login while the request waited, for example for a change.
        if (request is WatchRequest watch && caller.Holder is not null && gate.Identify(watch.Ticket) is { Holder: null } former)
        {
            CheckReadAgain(call, former with { Source = caller.Source }, KeyspaceRights.None, request);
        }
        else if (policy != gate.Policy)
        {
            CheckReadAgain(call, caller, gate.RightsOf(caller, keyspace) ?? KeyspaceRights.None, request);
        }
    }

    private Task InvokeAsync(
        IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve, Caller caller, KeyspaceRights rights, object? request)
    {
        if (request is WriteManyRequest { Writes: not null } writes)
        {
            return WriteManyAsync(call, serve, caller, rights, writes);
        }

        if (request is ReadManyRequest { Reads: not null } reads)
        {
            return ReadManyAsync(call, serve, caller, rights, reads);
        }

        if (FindMissing(call.MethodName, request, caller, rights) is { } missing && Refuse(caller, rights, missing) is { } refusal)
        {
            call.Result = ReplyOf(request, refusal);
            return Task.CompletedTask;
        }

        return request switch
        {
            WriteRequest write when !rights.Has(AccessRight.Write) => WriteAsync(call, serve, caller, rights, write),
            LeaseReadRequest => ReadLeaseAsync(call, serve, caller, rights),
            _ => serve(call),
        };
    }

    private static MissingRight? FindMissing(string method, object? request, Caller caller, KeyspaceRights rights) => request switch
    {
        WriteRequest write => OperationRights.FindMissing(rights, write.Operation),
        OpenSessionRequest => rights.HasSome(AccessRight.Write) ? null : new(AccessRight.Write, null),
        ScanRequest { Cut: > CutStep.Look } => OperationRights.Find(rights, AccessRight.Write, default),
        LeaseReadRequest => rights.HasSome(AccessRight.Read) ? null : new(AccessRight.Read, null),

        // Every user may see how the replicas are.
        null when method == nameof(IReplicaGrain.GetStatusAsync) => caller.Holder is null ? new(AccessRight.Read, null) : null,
        _ when KeyOf(request) is { } key => OperationRights.Find(rights, AccessRight.Read, key),
        _ => rights.Has(AccessRight.Admin) ? null : new(AccessRight.Admin, null),
    };

    // The key or prefix that a request reads. Null if it reads none.
    private static ReadOnlyMemory<byte>? KeyOf(object? request) => request switch
    {
        ReadRequest read => read.Key,
        StaleReadRequest read => read.Key,
        ReadAtLeastRequest read => read.Key,
        ScanRequest scan => scan.Prefix,
        WatchRequest watch => watch.Filter.Bytes,

        // Not null, which would become an empty key, that is all keys.
        _ => default(ReadOnlyMemory<byte>?),
    };

    private Rejected? Refuse(Caller caller, KeyspaceRights rights, MissingRight missing) =>
        gate.Refuse(caller, missing.Describe(keyspace), missing.Right, keyspace, rights);

    private ReadResult? FindRefusal(Caller caller, KeyspaceRights rights, ReadOnlyMemory<byte> key) =>
        OperationRights.Find(rights, AccessRight.Read, key) is { } missing && Refuse(caller, rights, missing) is { } refusal
            ? ReadRefusalOf(refusal) : null;

    private void CheckReadAgain(IIncomingGrainCallContext call, Caller caller, KeyspaceRights rights, object? request)
    {
        if (request is ReadManyRequest { Reads: not null } many && call.Result is ReadManyReply reply)
        {
            call.Result = new ReadManyReply([.. reply.Results.Select((result, i) =>
                result is ReadServed ? FindRefusal(caller, rights, many.Reads[i].Key) ?? result : result)]);
        }
        else if (KeyOf(request) is { } key && OperationRights.Find(rights, AccessRight.Read, key) is { } missing
            && Refuse(caller, rights, missing) is { } refusal)
        {
            call.Result = ReplyOf(request, refusal);
        }
    }

    // Each write is allowed or refused by itself. Writes of several callers travel together.
    private async Task WriteManyAsync(
        IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve, Caller caller, KeyspaceRights rights,
        WriteManyRequest request)
    {
        if (rights.Has(AccessRight.Write))
        {
            await serve(call);
            return;
        }

        var refusals = await Task.WhenAll(request.Writes.Select(async write =>
            OperationRights.FindMissing(rights, write.Operation) is { } missing && Refuse(caller, rights, missing) is { } refusal ? refusal
            : await FindRefusalAsync(caller, rights, write)));

        if (Array.TrueForAll(refusals, static refusal => refusal is not null))
        {
            call.Result = new WriteManyReply(refusals!);
            return;
        }

        if (!Array.TrueForAll(refusals, static refusal => refusal is null))
        {
            call.Request.SetArgument(0, request with { Writes = [.. request.Writes.Where((_, i) => refusals[i] is null)] });
        }

        await serve(call);
        if (call.Result is WriteManyReply reply && reply.Results.Length < refusals.Length)
        {
            var next = 0;
            call.Result = new WriteManyReply([.. refusals.Select(refusal => refusal ?? reply.Results[next++])]);
        }
    }

    private async Task ReadManyAsync(
        IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve, Caller caller, KeyspaceRights rights,
        ReadManyRequest request)
    {
        var refusals = rights.Has(AccessRight.Read) ? null
            : Array.ConvertAll(request.Reads, read => FindRefusal(caller, rights, read.Key));
        if (refusals is null || Array.TrueForAll(refusals, static refusal => refusal is null))
        {
            await serve(call);
            return;
        }

        if (Array.TrueForAll(refusals, static refusal => refusal is not null))
        {
            call.Result = new ReadManyReply(refusals!);
            return;
        }

        call.Request.SetArgument(0, request with { Reads = [.. request.Reads.Where((_, i) => refusals[i] is null)] });
        await serve(call);
        if (call.Result is ReadManyReply reply)
        {
            // The reply has at least one result, but may lack the last ones.
            var (results, next) = (new List<ReadResult>(refusals.Length), 0);
            foreach (var refusal in refusals)
            {
                if (refusal is null && next == reply.Results.Length)
                {
                    break;
                }

                results.Add(refusal ?? reply.Results[next++]);
            }

            call.Result = new ReadManyReply([.. results]);
        }
    }

    private async Task WriteAsync(
        IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve, Caller caller, KeyspaceRights rights,
        WriteRequest write)
    {
        if (await FindRefusalAsync(caller, rights, write) is { } refusal)
        {
            call.Result = refusal;
            return;
        }

        await serve(call);
    }

    // Why a user who may not write the whole keyspace must not make this write, although he may write its keys.
    private async Task<WriteResult?> FindRefusalAsync(Caller caller, KeyspaceRights rights, WriteRequest write)
    {
        // A session remembers results, and could tell them to others.
        if (gate.Mode == AccessMode.Enforce && !gate.Sessions.IsProof(write.SessionProof, replica.Shard, write.Session, caller.Name))
        {
            return new Rejected(RejectionReason.SessionExpired, $"session {write.Session} does not belong to {caller}");
        }

        var leases = OperationRights.LeasesOf(write.Operation).Distinct().ToArray();

        // Who renews or ends a lease decides when its keys are deleted. He may have lost the right for some of them since he bound them.
        var needsKeys = write.Operation is RevokeLeaseOperation or KeepAliveOperation;
        var reads = await Task.WhenAll(leases.Select(lease =>
            needsKeys ? readLease(new(lease, write.Timeout)) : owners.FindAsync(replica.Shard, new(lease, write.Timeout), readLease)));
        foreach (var (lease, read) in leases.Zip(reads))
        {
            if (read.Rejection is { } unread)
            {
                return new Rejected(unread.Reason, unread.Detail, unread.Leader) { LeaderOrdinal = unread.LeaderOrdinal };
            }

            // Ids can be guessed. Another user could get this one before the write is applied.
            if (gate.Mode == AccessMode.Enforce && read.Lease is null && lease.Value > read.Revision.Value)
            {
                return new Rejected(RejectionReason.LeaseNotFound, $"the shard has not granted lease {lease}");
            }

            // A lease without an owner is for those who may write all of its keys.
            var mayUse = (read.Lease?.Owner ?? caller.Name) == caller.Name && CoversKeys(rights, AccessRight.Write, read.Lease);
            if (!mayUse && RefuseLease(caller, AccessRight.Write, lease) is { } refusal)
            {
                return refusal;
            }
        }

        return null;
    }

    private async Task ReadLeaseAsync(
        IIncomingGrainCallContext call, Func<IIncomingGrainCallContext, Task> serve, Caller caller, KeyspaceRights rights)
    {
        await serve(call);
        if (call.Result is LeaseReply { Lease: { } lease } reply)
        {
            call.Result = !CoversKeys(rights, AccessRight.Read, lease) && RefuseLease(caller, AccessRight.Read, lease.Lease) is { } refusal
                ? new LeaseReply(null, ReadRefusalOf(refusal))
                : reply with { Lease = lease with { Owner = null } };
        }
    }

    private static bool CoversKeys(KeyspaceRights rights, AccessRight right, LeaseStatus? lease) =>
        (lease?.Keys ?? []).All(key => rights.Covers(right, key.Span));

    // It names neither the keys nor the owner, because the caller has sent only a number.
    private Rejected? RefuseLease(Caller caller, AccessRight right, LeaseId lease) => gate.Refuse(
        caller, $"{(right == AccessRight.Read ? "read" : "use")} lease {lease} in keyspace '{keyspace}', which serves somebody else",
        right, keyspace, rights: null);

    private object ReplyOf(object? request, Rejected refusal) => request switch
    {
        WriteRequest => refusal,
        OpenSessionRequest => new OpenSessionReply(null, refusal),
        ReadRequest or StaleReadRequest or ReadAtLeastRequest => ReadRefusalOf(refusal),
        ScanRequest => new ScanReply([], false, ReadRefusalOf(refusal)),
        LeaseReadRequest => new LeaseReply(null, ReadRefusalOf(refusal)),
        WatchRequest watch => ReplyOf(watch, ReadRefusalOf(refusal)),
        null => new ReplicaStatus(replica.ToString(), "", ReplicaStatus.Denied, refusal.Detail, "", 0, null, 0, 0, 0, 0),
        _ => Throw(refusal),
    };

    private static WatchReply ReplyOf(WatchRequest watch, ReadRejected refusal) => new([], watch.After ?? default, null, refusal);

    private static ReadRejected ReadRefusalOf(Rejected refusal) => new(refusal.Reason, refusal.Detail);

    // The method has no result that could say why.
    [DoesNotReturn]
    private static object Throw(Rejected refusal) => throw new UnauthorizedAccessException(refusal.Detail);
}
