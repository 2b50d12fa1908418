using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Registers;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;
using MultiDc.Storage;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <summary>
/// The grain of a replica. It lets a <see cref="ReplicaLifecycle"/> open and run the replica, and passes calls on. Orleans may run two
/// activations at the same time; the store's epoch decides which of them counts. Requests between replicas are accepted only from silos of
/// this system. A replica that has moved to this silo has two such grains here: one with the address that clients know, its seat, and one
/// with the address of the new member. The first one only passes calls on to the second (<see cref="SeatForwarder"/>).
/// </summary>
[DatacenterPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), KeepAlive, Immovable, Reentrant]
internal sealed class ReplicaGrain(
    SiloAuthenticator gate, IDatacenterLinks links, ReplicaRecords records, DatacenterSiloChooser chooser, SeatForwarder door,
    FormerSeats formerSeats, AccessGate access, LeaseOwners owners, TimeProvider time, ReplicaMetrics metrics)
    : Grain, IReplicaGrain, IReplicaPeerGrain, IAcceptorGrain, IIncomingGrainCallFilter, IDisposable
{
    private static readonly TimeSpan SeatCheckPeriod = TimeSpan.FromSeconds(1);

    private ReplicaAddress address;
    private ReplicaLifecycle lifecycle = null!;
    private ClientRequests requests = null!;
    private OwnStateReads ownReads = null!;
    private PeerRequests peerRequests = null!;
    private StatusRequests status = null!;
    private AcceptorRequests? acceptor;
    private SystemShardGate? systemGate;
    private ReplicaAccess? clientAccess;
    private ReplicaAddress? occupant;
    private IGrainTimer? seatCheck;
    private ActiveReplicas? active;
    private volatile bool isLeaving;

    /// <summary>True if a <see cref="DirectCall"/> gets the answer that a message would get. Any thread may ask.</summary>
    public bool IsServing => !isLeaving && Answering?.Running is not null;

    private ReplicaActivation? Answering => (occupant is { } member ? door.Find(member)?.lifecycle : lifecycle)?.Activation;

    private AcceptorRequests Acceptor => acceptor ?? throw new InvalidOperationException($"replica {address} is not an acceptor");

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        await UnlockedActivation.Begin();
        var key = this.GetPrimaryKeyString();
        if (!ReplicaAddress.TryParse(key, out address) || address.Datacenter != links.Local)
        {
            throw new ArgumentException(
                $"'{key}' is not a replica of datacenter {links.Local}. The form is keyspace/shard@datacenter; "
                + "the datacenter's second replica ends with #2");
        }

        systemGate = Names.IsSystemKeyspace(address.Shard.Keyspace) ? new(gate) : null;
        clientAccess = access.IsOn ? NewClientAccess() : null;
        if (await FindOccupantAsync() is { } member)
        {
            occupant = member;
            door.Open(address, this);
            if (await LeaveIfElsewhereAsync(member))
            {
                seatCheck = this.RegisterGrainTimer(CheckSeatAsync, member, new(SeatCheckPeriod, SeatCheckPeriod) { Interleave = true });
            }

            TakeDirectCalls();
            return;
        }

        lifecycle = ActivatorUtilities.CreateInstance<ReplicaLifecycle>(ServiceProvider, address, (Action)Leave);
        requests = ActivatorUtilities.CreateInstance<ClientRequests>(ServiceProvider, address, lifecycle.Activation);
        ownReads = ActivatorUtilities.CreateInstance<OwnStateReads>(ServiceProvider, address, lifecycle.Activation, requests);
        peerRequests = ActivatorUtilities.CreateInstance<PeerRequests>(ServiceProvider, address, lifecycle);
        status = ActivatorUtilities.CreateInstance<StatusRequests>(ServiceProvider, lifecycle);
        acceptor = Names.IsAcceptor(address.Shard.Keyspace)
            ? ActivatorUtilities.CreateInstance<AcceptorRequests>(ServiceProvider, lifecycle.Activation) : null;
        if (!address.IsSeat())
        {
            door.Open(address, this);
        }

        await lifecycle.StartAsync();
        TakeDirectCalls();
    }

    // The lease may be at the member that has taken this seat over. Get the reference now: direct calls do not run on the grain's
    // scheduler, and cannot use its factory.
    private ReplicaAccess NewClientAccess() =>
        new(access, owners, address, gate.Sign(GrainFactory.GetGrain<IReplicaGrain>(address.ToString())).ReadLeaseAsync);

    private void TakeDirectCalls()
    {
        active = ServiceProvider.GetRequiredService<ActiveReplicas>();
        active.Add(address.ToString(), this);
    }

    private void Close()
    {
        isLeaving = true;
        door.Close(address, this);
        active?.Remove(address.ToString(), this);
    }

    // A silo that answers late counts as having nothing. So the seat can come here while its member still joins. Then nobody would reach
    // the member that has the seat, which may be the leader that this one must ask.
    private async Task CheckSeatAsync(ReplicaAddress member)
    {
        if (!await LeaveIfElsewhereAsync(member))
        {
            seatCheck?.Dispose();
        }
    }

    /// <returns>True if the grain stays, although its member does not have the seat yet.</returns>
    private async Task<bool> LeaveIfElsewhereAsync(ReplicaAddress member)
    {
        if (await chooser.IsElsewhereAsync(address.ToString(), GrainContext.Address.SiloAddress!))
        {
            Leave();
            return false;
        }

        return !await records.IsSeatedAsync(member);
    }

    private async ValueTask<ReplicaAddress?> FindOccupantAsync()
    {
        try
        {
            return await records.FindOccupantAsync(address);
        }
        catch (Exception exception) when (exception is StoreUnavailableException or StoreFailedException or StoreCorruptedException)
        {
            // The lifecycle finds this too, and tells callers.
            return null;
        }
    }

    /// <summary>Ends this grain. Can be called from any thread.</summary>
    public void Leave()
    {
        isLeaving = true;
        DeactivateOnIdle();
    }

    // The lifecycle is null if the key was rejected, or if the grain passes calls on.
    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Close();
        await (lifecycle?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    /// <summary>Orleans does not deactivate an activation that it gave up while it started, nor those of a silo that crashes.</summary>
    public void Dispose()
    {
        Close();
        lifecycle?.PreventStart();
    }

    /// <summary>
    /// Runs before every call from another grain or a client, so it also protects methods that are added later. It also runs for the parts
    /// of bundles, on any thread.
    /// </summary>
    public Task Invoke(IIncomingGrainCallContext context) =>
        systemGate is null && clientAccess is null ? ServeAsync(context) : CheckAndServeAsync(context);

    private async Task CheckAndServeAsync(IIncomingGrainCallContext context)
    {
        systemGate?.Require(context);

        // System shards serve only silos, except that they say how they are.
        if (clientAccess is { } clients && SeatForwarder.IsOfClient(context)
            && (systemGate is null || context.MethodName == nameof(IReplicaGrain.GetStatusAsync)))
        {
            await clients.InvokeAsync(context, ServeAsync);
        }
        else
        {
            await ServeAsync(context);
        }
    }

    // Nearly every call is served here, and needs no further state machine.
    private Task ServeAsync(IIncomingGrainCallContext context) =>
        occupant is null && Answering is { Successor: null, Running.IsMember: true } ? context.Invoke() : ServeOrPassOnAsync(context);

    private async Task ServeOrPassOnAsync(IIncomingGrainCallContext context)
    {
        var answering = Answering;
        if (answering?.Successor is { } successor && SeatForwarder.NeedsLeader(context))
        {
            await door.PassOnAsync(context, successor);
        }
        else if (answering?.Running?.IsMember != true && formerSeats.Contains(address) && SeatForwarder.IsOfClient(context)
            && context.MethodName != nameof(IReplicaGrain.GetStatusAsync) && await formerSeats.FindLeaderAsync(address) is { } leader)
        {
            await SeatForwarder.PassOnAsync(context, (object)leader);
        }
        else if (occupant is { } member && SeatForwarder.IsOfReplica(context))
        {
            await door.PassOnAsync(context, member);
        }
        else
        {
            await context.Invoke();
        }
    }

    public async Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) =>
        access.Prove(await requests.OpenSessionAsync(request), request, address.Shard);

    public Task<WriteResult> WriteAsync(WriteRequest request)
    {
        RequireSiloForSteps([request]);
        return requests.WriteAsync(request);
    }

    public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request)
    {
        RequireSiloForSteps(request.Writes);
        return requests.WriteManyAsync(request);
    }

    /// <summary>Takes a step from this silo's own router, on any thread. Null unless this replica leads and stays.</summary>
    public Task<WriteResult>? TryStep(WriteRequest request) =>
        (occupant is { } member ? door.Find(member) : this) is
        { lifecycle.Activation: { Successor: null, Running: { IsMember: true, Pump.Status.Role: RaftRole.Leader } }, requests: { } served }
            ? served.WriteAsync(request)
            : null;

    // Also if rights are off: who can finish an intent can tear a transaction.
    private void RequireSiloForSteps(ReadOnlySpan<WriteRequest> writes)
    {
        foreach (var write in writes)
        {
            if (write?.Operation is StateMachine.TransactionStep)
            {
                gate.Require(new(RequestContext.Get(SignedReplica.ContextKey) as byte[]));
                return;
            }
        }
    }

    public Task<ReadResult> ReadAsync(Grains.ReadRequest request) => requests.ReadAsync(request);

    public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) => requests.ReadManyAsync(request);

    public Task<ScanReply> ScanAsync(ScanRequest request)
    {
        if (request.Split is not Splits.SplitRequest step)
        {
            if (requests.RefusalByRestore(request) is { } refusal)
            {
                return Task.FromResult(new ScanReply([], false, refusal));
            }

            return request.MayBeStale ? ownReads.ScanAsync(request) : requests.ScanAsync(request);
        }

        gate.Require(new(RequestContext.Get(SignedReplica.ContextKey) as byte[]));
        return requests.SplitAsync(step, request.Timeout);
    }

    public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) => requests.ReadLeaseAsync(request);

    public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => ownReads.ReadStaleAsync(request);

    public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => ownReads.ReadAtLeastAsync(request);

    public Task<ReadResult> ReadByFollowerAsync(Grains.ReadRequest request) => ownReads.ReadByFollowerAsync(request);

    public async Task<WatchReply> WatchAsync(WatchRequest request)
    {
        var refusal = requests.RefusalByRestore(request.Filter.Bytes.Span);
        if (refusal is not null || lifecycle.Running is not { } replica)
        {
            return new([], request.After ?? default, null, refusal ?? lifecycle.Activation.NotServed);
        }

        var watches = new ReplicaWatches(address, replica.Pump, replica.Freshness, time, metrics) { First = replica.FirstRevision };
        var reply = await watches.WatchAsync(request);

        // A restore may have begun while the request waited for changes.
        return requests.RefusalByRestore(request.Filter.Bytes.Span) is { } late ? new([], request.After ?? default, null, late) : reply;
    }

    public Task<ReplicaStatus> GetStatusAsync() => Task.FromResult(acceptor?.Describe(status.GetStatus()) ?? status.GetStatus());

    public Task<bool> TransferLeadershipAsync(DatacenterId to) => lifecycle.Running is { } replica
        ? replica.TransferLeadershipAsync(to)
        : Task.FromResult(false);

    public Task<bool> MoveLeaderAsync(DatacenterId to, SiloCredential credential) =>
        lifecycle.Running?.Pump.MoveLeaderAsync(to) ?? Task.FromResult(false);

    public Task DeliverAsync(ReplicaFrame frame, SiloCredential credential) => peerRequests.TakeAsync(frame);

    public Task<ImmutableArray<bool>> ProbeAsync(ImmutableArray<ReplicaStamp> stamps, SiloCredential credential) =>
        ServiceProvider.GetRequiredService<Pump.LocalStamps>().AnswerAsync(stamps);

    public Task<SnapshotChunkReply> DeliverChunkAsync(SnapshotChunk chunk, SiloCredential credential) =>
        lifecycle.Running is { } replica ? replica.TakeChunkAsync(chunk) : Task.FromResult(new SnapshotChunkReply(false));

    public Task<OlderChanges?> GetOlderChangesAsync(OlderChangesRequest request, SiloCredential credential) =>
        lifecycle.Running?.GetOlderChangesAsync(request) ?? Task.FromResult<OlderChanges?>(null);

    public Task<ArrivedPart?> GetArrivedAsync(SiloCredential credential) => Task.FromResult(lifecycle.Running?.Pump.Arrived);

    public Task<long?> GetSizeAsync(SiloCredential credential)
    {
        var size = lifecycle.Running?.Pump.Size;
        if (size is { Bytes: null })
        {
            _ = size.CountAsync();
        }

        return Task.FromResult(size?.Bytes);
    }

    public async Task<ulong?> GetReadIndexAsync(TimeSpan timeout, SiloCredential credential) =>
        lifecycle.Running is { } replica ? (await replica.TellReadIndexAsync(timeout))?.Value : null;

    public async Task<ImmutableArray<RemainingLease>> GetRemainingLeasesAsync(SiloCredential credential)
    {
        return lifecycle.Running is { } replica
            ? await replica.Pump.GetRemainingLeasesAsync()
            : throw new InvalidOperationException($"replica {address} is not running");
    }

    public Task<IntroductionReply> IntroduceAsync(
        DatacenterId from, Guid storeId, ImmutableArray<DatacenterId> witnesses, SiloCredential credential, int ordinal)
    {
        return peerRequests.IntroduceAsync(new(from, Math.Max(1, ordinal)), storeId, witnesses.IsDefault ? [] : witnesses);
    }

    public async Task<PresentationReply> PresentAsync(DatacenterId from, Presentation presentation, SiloCredential credential)
    {
        ServiceProvider.GetRequiredService<RefusedSilos>().RequireAccepted(from, presentation);
        return await peerRequests.PresentAsync(
            GroupMember.Of(address.Shard, from, presentation.Member, presentation.StoreId), presentation);
    }

    public Task<JoinReply> JoinAsync(DatacenterId from, Guid storeId, bool isWitness, SiloCredential credential, int ordinal) =>
        peerRequests.JoinAsync(new(from, Math.Max(1, ordinal)), storeId, isWitness);

    public Task<JoinReply> GiveUpJoiningAsync(DatacenterId datacenter, int ordinal, Guid storeId, SiloCredential credential) =>
        lifecycle.Admission.GiveUpAsync(lifecycle.Running?.Pump, new(datacenter, ordinal), storeId);

    public Task<ImmutableArray<string>> GetSeatsAsync(SiloCredential credential) => Task.FromResult(lifecycle.Running?.Seats ?? default);

    public Task<JoinReply> SetReplicasAsync(KeyspaceDescriptor keyspace, SiloCredential credential)
    {
        formerSeats.Learn(keyspace);
        return lifecycle.Admission.SetReplicasAsync(lifecycle.Running?.Pump, lifecycle.Memory.Members, keyspace);
    }

    public Task<bool> EndIfDroppedAsync(SiloCredential credential) => peerRequests.EndIfDroppedAsync();

    public Task<AcceptorAnswer> AskAsync(ReadOnlyMemory<byte> key, byte[] request, SiloCredential credential) =>
        Acceptor.AskAsync(key, request);

    public Task<ImmutableArray<long>> NoteAsync(ImmutableArray<long> writeCounts, SiloCredential credential) =>
        Acceptor.NoteAsync(writeCounts);

    public Task<string?> SealAsync(SiloCredential credential) => Acceptor.SealAsync();

    public Task<AcceptorRows> ReadRowsAsync(ReadOnlyMemory<byte>? after, SiloCredential credential) => Acceptor.ReadRowsAsync(after);
}
