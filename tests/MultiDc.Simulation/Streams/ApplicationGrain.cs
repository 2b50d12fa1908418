using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.Simulation.GlobalGrains;
using Orleans.Storage;

namespace MultiDc.Simulation.Streams;

/// <summary>A grain of the application. Its state is the token of the last event that it has forwarded through its outbox.</summary>
internal sealed class ApplicationGrain : ClaimedActivation
{
    private readonly string stateKey;
    private readonly GrainOutbox outbox;
    private Task<bool> loading = Task.FromResult(false);
    private StateETag etag;
    private bool hasStaleState;
    private bool isProducing;

    public ApplicationGrain(StreamWorld world, StreamProcess silo, GrainId id)
        : base(world, silo, id)
    {
        stateKey = GrainWorld.Keys.State(id, "state");
        outbox = new(id, world.Plan.HasFencedStates ? Claim : 0, silo.Keyspace) { Deactivate = () => Deactivate("a write has failed") };
        Consumer = new(world, silo, id, this);
    }

    public ModelConsumer Consumer { get; }

    public Position Token { get; private set; }

    public override void Start() => loading = TryLoadAsync();

    public async Task<DeliveryReply> ReceiveAsync(SubscriptionLedger subscription, Delivery delivery)
    {
        if (!await loading)
        {
            return new(DeliveryStatus.Unreachable);
        }

        return hasStaleState ? new(DeliveryStatus.Busy) : await Consumer.ReceiveAsync(subscription, delivery);
    }

    /// <summary>Follows the documented recipe for effects that happen exactly once. Returns the failure, if any.</summary>
    public async Task<Exception?> ForwardAsync(SentEvent[] events, StreamLedger next)
    {
        if (Array.FindAll(events, one => one.Position > Token) is not [.., var last] fresh)
        {
            World.Note("SkippedByToken", this);
            return null;
        }

        Token = last.Position;
        var failure = await WriteAsync([.. fresh.Select(cause => next.NewEvent(stateKey, cause))]);
        if (failure is InconsistentStateException || (failure is not null && outbox.HasUnsavedChanges))
        {
            hasStaleState = true;
            Deactivate("a handler has failed to write its state");
        }

        return failure;
    }

    public async Task ProduceAsync(StreamLedger[] streams)
    {
        if (!await loading || isProducing)
        {
            return;
        }

        isProducing = true;
        await WriteAsync([.. streams.Select(stream => stream.NewEvent(stateKey))]);
        isProducing = false;
    }

    protected override Task OnDeactivateAsync()
    {
        outbox.Close();
        return Task.CompletedTask;
    }

    private async Task<bool> TryLoadAsync()
    {
        // As StateFence decides it.
        var level = World.Plan.HasFencedStates ? ReadLevel.AtLeast(ClaimKey, new(Claim)) : ReadLevel.Linearizable;
        var read = Silo.Keyspace.Queued.WithReadLevel(level).GetEntryAsync(stateKey);
        if (await read.FailureAsync() is { } failure)
        {
            Deactivate(failure.Message);
            return false;
        }

        if (await read is { } entry)
        {
            etag = new(entry.ModifyRevision.Value, null);
            Token = StoredValue.JsonOf<Position>(entry);
        }

        return true;
    }

    private async Task<Exception?> WriteAsync(SentEvent[] events)
    {
        try
        {
            Array.ForEach(events, one => outbox.Add(one.Stream.Name, one.Content, Silo.Caller, Silo.Provider));
        }
        catch (StreamRejectedException full)
        {
            World.Note("OutboxFull", this);
            return full;
        }

        var failure = await outbox.WriteAsync(new(stateKey, etag, StoredValue.OfJson(Token)), ChangeAsync).FailureAsync();
        if (failure is null && Array.Find(events, static one => one.InOutboxAt == 0) is { } missing)
        {
            World.Report("AcknowledgedIsStored", $"{this} has written its state without {missing}");
        }
        else if (failure is not (null or MultiDcException or InconsistentStateException))
        {
            World.Report("NoCrash", $"{failure}");
        }

        return failure;
    }

    private async Task<StateETag> ChangeAsync(StateChange change)
    {
        var unchanged = Conditions.Is(stateKey, change.ETag.Revision);
        var result = await Silo.Keyspace.Queued.BatchAsync(
            World.Plan.HasFencedStates ? [unchanged, Conditions.Is(ClaimKey, Claim)] : [unchanged],
            [Do.PutBytes(stateKey, change.Content), .. change.Then]);
        etag = result.Succeeded ? new(result.Revision.Value, null) : throw new InconsistentStateException("the state has changed");
        return etag;
    }
}
