using MultiDc.Client.Expiring;
using MultiDc.Client.Transactions;
using MultiDc.Client.Watching;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Client;

/// <inheritdoc cref="IMultiDcClient"/>
internal sealed partial class MultiDcClient(
    IDatacenterLinks links, RingCache ring, ShardRouter router, MultiDcClientOptions options, TimeProvider time, Func<double> jitter,
    GuardedShards? guarded = null)
        : IMultiDcClient, IDisposable
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ConnectPollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly ShardRouter router = Following(router, ring);

    // The session in which this client reads and writes. Null if there is none.
    private ReadSession? session;
    private bool hasPriority;

    // All sessions of a client share it.
    private readonly GuardedShards guardedShards = guarded ?? new();
    private WatchDetours detours = new(options.Watch.ReturnPeriod, time);
    private SilentDatacenters silent = new(time);

    public IValueSerializer ValueSerializer => options.ValueSerializer;

    public IDatacenterLinks Links => links;

    public CancellationToken Ended => router.Ended;

    private RegisterRouter Registers => new(links, silent, time, router.Ended);

    /// <summary>Ends all waiting calls with <see cref="ObjectDisposedException"/>, including those of sessions.</summary>
    public void Dispose() => router.Dispose();

    private static ShardRouter Following(ShardRouter router, RingCache ring)
    {
        router.DoubtPlaces ??= ring.DoubtPlaces;
        return router;
    }

    public Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ReadAsync(keyspace, key, session is null ? null : ReadLevel.Session(session), timeout, cancellationToken);

    public IMultiDcClient InSession(ReadSession session) =>
        new MultiDcClient(links, ring, router, options, time, jitter, guardedShards)
        {
            session = session ?? throw new ArgumentNullException(nameof(session)),
            silent = silent,
            detours = detours,
            hasPriority = hasPriority,
            bound = bound,
            followsSplits = followsSplits,
        };

    public IMultiDcClient WithPriority()
    {
        var copy = (MultiDcClient)MemberwiseClone();
        copy.hasPriority = true;
        return copy;
    }

    public Task<ReadResult> GetAsync(string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ReadAsync(keyspace, key, level, timeout, cancellationToken);

    // If no level is wanted, the keyspace's default applies.
    private async Task<ReadResult> ReadAsync(string keyspace, ReadOnlyMemory<byte> key, ReadLevel? wanted, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (KeyLimits.DescribeKeyProblem(key.Span) is { } problem)
        {
            return new ReadRejected(RejectionReason.InvalidArgument, problem);
        }

        var deadline = new Deadline(time, timeout ?? options.DefaultTimeout);
        var (descriptor, unknown) = await ring.FindAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            return new ReadRejected(unknown!.Reason, unknown.Detail);
        }

        var result = await ReadAsync(descriptor, key, LevelOf(descriptor, wanted), deadline, cancellationToken).ConfigureAwait(false);
        if (result is ReadRejected { Reason: RejectionReason.UnknownKeyspace } && await ring.FindSuccessorAsync(descriptor, cancellationToken).ConfigureAwait(false) is { } successor)
        {
            descriptor = successor;
            result = await ReadAsync(descriptor, key, LevelOf(descriptor, wanted), deadline, cancellationToken).ConfigureAwait(false);
        }

        // If the replica does not report the level, the field has its default value, Local. The level is then the requested one.
        return result is ReadServed { Level: ReadLevelKind.Local } served && LevelOf(descriptor, wanted).Kind is var kind and not ReadLevelKind.Local ? served with { Level = kind } : result;
    }

    private static ReadLevel LevelOf(KeyspaceDescriptor descriptor, ReadLevel? wanted) => wanted ?? descriptor.ReadDefault?.ReadLevel ?? ReadLevel.Linearizable;

    private Task<ReadResult> ReadAsync(KeyspaceDescriptor descriptor, ReadOnlyMemory<byte> key, ReadLevel level, Deadline deadline, CancellationToken cancellationToken)
    {
        // A linearizable read keeps the promise of every level.
        if (descriptor.HasRegisters)
        {
            return Registers.ReadAsync(descriptor, key, deadline, cancellationToken);
        }

        var shard = RingSnapshot.ShardOf(descriptor, key.Span);
        if (level.Minimum is var (written, revision))
        {
            // Revisions of different shards cannot be compared. A session may have seen a later one.
            var isEnough = session is null && RingSnapshot.ShardOf(descriptor, System.Text.Encoding.UTF8.GetBytes(written)) == shard;
            return isEnough
                ? router.ReadSinceAsync(shard, descriptor.FullPlaces, key, revision, deadline.Remaining, hasPriority, cancellationToken)
                : ReadAsync(descriptor, key, ReadLevel.Linearizable, deadline, cancellationToken);
        }

        return session is null && level.OfSession is null
            ? AskAsync(shard, descriptor, key, level, null, deadline, cancellationToken)
            : ReadInSessionAsync(shard, descriptor, key, level, deadline, cancellationToken);
    }

    private Task<ReadResult> AskAsync(
        ShardId shard, KeyspaceDescriptor descriptor, ReadOnlyMemory<byte> key, ReadLevel level, Revision? minimum, Deadline deadline, CancellationToken cancellationToken) => level.Kind switch
        {
            ReadLevelKind.Linearizable when level.PrefersOwnReplica => router.ReadByFollowerAsync(shard, descriptor.FullPlaces, key, deadline.Remaining, cancellationToken),
            ReadLevelKind.Linearizable =>
                router.ReadAsync(shard, descriptor.FullPlaces, key, deadline.Remaining, hasPriority, cancellationToken),
            ReadLevelKind.Session => router.ReadAtLeastAsync(shard, descriptor.FullPlaces, key, minimum, deadline.Remaining, cancellationToken),
            _ => router.ReadStaleAsync(shard, descriptor.FullPlaces, key, level.MaxStaleness, deadline.Remaining, cancellationToken),
        };

    private async Task<ReadResult> ReadInSessionAsync(
        ShardId shard, KeyspaceDescriptor descriptor, ReadOnlyMemory<byte> key, ReadLevel level, Deadline deadline, CancellationToken cancellationToken)
    {
        var noted = level.OfSession is { } own && own != session ? session?.Begin(shard) : null;
        var read = (level.OfSession ?? session)!.Begin(shard);
        var result = await AskAsync(shard, descriptor, key, level, read.Minimum, deadline, cancellationToken).ConfigureAwait(false);
        if (result is ReadServed served)
        {
            if (level.Kind is ReadLevelKind.Linearizable or ReadLevelKind.Session)
            {
                read.Note(served.Revision);
            }
            else
            {
                read.NoteMaybeOlder(served.Revision);
            }

            noted?.NoteMaybeOlder(served.Revision);
        }

        return result;
    }

    public Task<WriteResult> PutAsync(string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new PutOperation(key, value), timeout, cancellationToken);

    public Task<WriteResult> DeleteAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new DeleteOperation(key), timeout, cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WriteAsync(keyspace, new CompareAndSetOperation(key, expected, value), timeout, cancellationToken);

    public async Task<WriteResult> WriteAsync(string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        operation = Values.ValuePutOperation.Serialize(operation, this);
        if (ExpiringOperations.DescribeProblem(operation) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        if (Names.IsSystemKeyspace(keyspace))
        {
            return new Rejected(RejectionReason.InvalidArgument, $"keyspace '{keyspace}' is the system's own");
        }

        var deadline = new Deadline(time, timeout ?? options.DefaultTimeout);
        if (ExpiringOperations.HasTimeToLive(operation))
        {
            return await WriteExpiringAsync(keyspace, operation, deadline, cancellationToken).ConfigureAwait(false);
        }

        var (descriptor, unknown) = await ring.FindAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            return unknown!;
        }

        var result = await WriteAsync(descriptor, operation, deadline, cancellationToken).ConfigureAwait(false);
        return result is Rejected { Reason: RejectionReason.UnknownKeyspace } && await ring.FindSuccessorAsync(descriptor, cancellationToken).ConfigureAwait(false) is { } successor
            ? await WriteAsync(successor, operation, deadline, cancellationToken).ConfigureAwait(false)
            : result is Rejected { Reason: RejectionReason.UnknownKeyspace, Revision: not null }
                ? new Rejected(RejectionReason.Unavailable, $"keyspace '{keyspace}' was split, and no datacenter returned its new shards")
            : result;
    }

    private Task<WriteResult> WriteAsync(KeyspaceDescriptor descriptor, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken)
    {
        if (!MayWriteTo(descriptor))
        {
            return Task.FromResult<WriteResult>(new Rejected(
                RejectionReason.UnknownKeyspace,
                descriptor.DescendsFrom(BoundKeyspace!.Group) ? $"keyspace '{descriptor.Name}' was split, and has other shards now"
                : descriptor.Name == BoundKeyspace.Name
                    ? $"keyspace '{descriptor.Name}' was dropped; the current keyspace with that name is a different one"
                    : $"this client writes only to keyspace '{BoundKeyspace.Name}'"));
        }

        if (descriptor.DescribeProblem(operation) is { } overLimit)
        {
            return Task.FromResult<WriteResult>(new Rejected(RejectionReason.InvalidArgument, overLimit));
        }

        if (descriptor.HasRegisters)
        {
            return Registers.WriteAsync(descriptor, operation, deadline, cancellationToken);
        }

        if (operation.Guard is { Lock: not null })
        {
            return WriteUnderLockAsync(descriptor, operation, deadline, cancellationToken);
        }

        var shard = RingSnapshot.ShardOf(descriptor, operation.Key.Span);
        if (operation is BatchOperation batch && HasKeyOfOtherShard(descriptor, batch, shard))
        {
            return WriteAcrossShardsAsync(descriptor, batch, deadline, cancellationToken);
        }

        var noted = session?.Begin(shard);
        var writing = WriteToShardAsync(shard, descriptor, operation, deadline, cancellationToken);
        if (operation is ForgetGuardOperation forget)
        {
            writing = ForgetInParticipantsAsync(descriptor, forget, writing, deadline, cancellationToken);
        }

        return noted is { } write ? NoteAsync(write, writing) : writing;

        static async Task<WriteResult> NoteAsync(SessionOperation write, Task<WriteResult> writing)
        {
            var result = await writing.ConfigureAwait(false);
            write.Note((result as Applied)?.Revision ?? (result as Rejected)?.Revision ?? default);
            return result;
        }
    }

    private static bool HasKeyOfOtherShard(KeyspaceDescriptor descriptor, BatchOperation batch, ShardId shard)
    {
        for (var at = 0; at < batch.KeyCount; at++)
        {
            if (descriptor.ShardOf(batch.KeyAt(at).Span) != shard)
            {
                return true;
            }
        }

        return false;
    }

    public async Task<LeaseReply> GetLeaseAsync(string keyspace, ReadOnlyMemory<byte> key, LeaseId lease, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (KeyLimits.DescribeKeyProblem(key.Span) is { } problem)
        {
            return new(null, new(RejectionReason.InvalidArgument, problem));
        }

        var deadline = new Deadline(time, timeout ?? options.DefaultTimeout);
        return await OfKeyspaceAsync<LeaseReply>(
            keyspace,
            deadline,
            async descriptor =>
            {
                if (descriptor.HasRegisters)
                {
                    return new(null, new(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace, "leases")));
                }

                var shard = RingSnapshot.ShardOf(descriptor, key.Span);
                var read = session?.Begin(shard);
                var reply = await router.ReadLeaseAsync(shard, descriptor.FullPlaces, lease, deadline.Remaining, cancellationToken).ConfigureAwait(false);
                read?.Note(reply.Revision);
                return reply;
            },
            static problem => new(null, new(problem.Reason, problem.Detail)),
            static reply => reply.Rejection is { Reason: RejectionReason.UnknownKeyspace },
            cancellationToken).ConfigureAwait(false);
    }

    // If the keyspace was dropped and created again since this client read the ring, the old shards have rejected the call without any
    // effect. So it can be repeated with the new keyspace. Reads and writes of single keys do this themselves, because they are so frequent
    // that another asynchronous method would cost time.
    private async Task<TResult> OfKeyspaceAsync<TResult>(
        string keyspace, Deadline deadline, Func<KeyspaceDescriptor, Task<TResult>> ask, Func<Rejected, TResult> refuse, Func<TResult, bool> isGone, CancellationToken cancellationToken)
    {
        var (descriptor, unknown) = await ring.FindAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            return refuse(unknown!);
        }

        var result = await ask(descriptor).ConfigureAwait(false);
        return isGone(result) && await ring.FindSuccessorAsync(descriptor, cancellationToken).ConfigureAwait(false) is { } successor ? await ask(successor).ConfigureAwait(false) : result;
    }

    public Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken) =>
        ring.GetIfReadyAsync(options.DefaultTimeout, cancellationToken);

    public async Task<IReadOnlyList<ReplicaStatus>> GetStatusAsync(CancellationToken cancellationToken)
    {
        // A status reports failures instead of waiting for their end.
        RingSnapshot? snapshot = null;
        if (await ring.ConnectedAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false) is null)
        {
            snapshot = await ring.RefreshAsync(cancellationToken).ConfigureAwait(false);
        }

        if (snapshot is null)
        {
            // The replicas of the ring's own shard tell why. Afterwards the connections are there, so a datacenter may answer in time.
            var own = await Task.WhenAll(ReplicasOf(RingSnapshot.Empty).Select(StatusOfAsync)).ConfigureAwait(false);
            snapshot = await ring.RefreshAsync(cancellationToken).ConfigureAwait(false);
            if (snapshot is null)
            {
                const string Detail = "no datacenter has returned the keyspaces, so their replicas are missing here";
                return [.. own, new(ReplicaStatus.Others, "", "unreachable", Detail, "", 0, null, 0, 0, 0, 0)];
            }
        }

        return await Task.WhenAll(ReplicasOf(snapshot).Select(StatusOfAsync)).ConfigureAwait(false);

        // A datacenter that was added has no replica of the ring's own shard until the ring says so.
        IEnumerable<ReplicaAddress> ReplicasOf(RingSnapshot known) =>
            (known.RingShard?.Places.AsEnumerable() ?? links.Datacenters.Except(known.AddedDatacenters.Select(static added => added.Name))
                .Select(static datacenter => new ReplicaPlace(datacenter)))
            .Select(static place => ReplicaAddress.Of(ShardId.Ring, place)).Concat(
                from keyspace in known.Keyspaces.SelectMany(static keyspace => keyspace.Groups)
                from number in Enumerable.Range(0, keyspace.ShardCount)
                from place in keyspace.Places.OrderBy(static place => place.Datacenter)
                select ReplicaAddress.Of(keyspace.ShardAt(number), place));

        async Task<ReplicaStatus> StatusOfAsync(ReplicaAddress replica)
        {
            try
            {
                // A new client may not be connected to all datacenters yet.
                var patience = new Deadline(time, ConnectTimeout);
                IReplicaGrain? grain;
                IDatacenterLink? link;
                while (!links.TryGetLink(replica.Datacenter, out link) || !link.TryGetGrain(replica.ToString(), out grain))
                {
                    if (patience.Remaining == TimeSpan.Zero)
                    {
                        return Unreachable(replica, $"no connection to its datacenter: {link?.Trouble ?? "it does not answer"}");
                    }

                    await Task.Delay(ConnectPollPeriod, time, cancellationToken).ConfigureAwait(false);
                }

                if (link.System?.WithoutSilos?.Contains(replica.Datacenter) == true)
                {
                    // The gateway would retry the placement of each replica, and log an error every time.
                    return Unreachable(replica, "its datacenter has no running silo");
                }

                return await grain.GetStatusAsync().WaitAsync(StatusTimeout, time, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                cancellationToken.ThrowIfCancellationRequested();
                return Unreachable(replica, exception.Message);
            }
        }
    }

    private static ReplicaStatus Unreachable(ReplicaAddress replica, string detail) => new(replica.ToString(), "", "unreachable", detail, "", 0, null, 0, 0, 0, 0);
}
