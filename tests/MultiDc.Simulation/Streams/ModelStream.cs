using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.Simulation.Streams;

/// <summary>Hosts the product's loop, as <c>StreamGrain</c> and <c>StreamHost</c> do.</summary>
internal sealed class ModelStream : ClaimedActivation, IStreamHost
{
    private static readonly TimeSpan HandoverLimit = TimeSpan.FromSeconds(3);

    private readonly StreamLedger stream;
    private readonly StreamLoop loop;
    private Task running = Task.CompletedTask;

    public ModelStream(StreamWorld world, StreamProcess silo, GrainId id)
        : base(world, silo, id)
    {
        stream = world.Streams.First(one => one.Grain == id);
        ImplicitSubscribers = [.. stream.Subscriptions.Select(static one => one.Subscriber).Where(static one => one.IsImplicit)];
        loop = new(stream.Name, new(silo.Keyspace, stream.Name, Claim), this, silo.Provider);
    }

    public bool IsOwner => HasClaim || (World.Plan.HasZombies && !IsDeactivating);

    public IReadOnlyList<Subscriber> ImplicitSubscribers { get; }

    public string? UndecidedClass => null;

    public TimeSpan ProgressPeriod => World.Plan.CallTimeout / 2;

    /// <summary>The subscribers that this activation has failed to reach, or has found without a handler.</summary>
    public HashSet<SubscriptionLedger> Missed { get; } = [];

    public override void Start()
    {
        stream.NewestClaim = Claim;
        running = loop.RunAsync();
        World.Watch(running);
    }

    public Task<StreamReply> HandleAsync(StreamRequest request) => loop.HandleAsync(request);

    public bool IsClusterRunning(string cluster) => World.Processes.Exists(one => one.Name == cluster);

    public bool IsInOwnCluster(Subscriber implicitSubscriber) => true;

    public IReadOnlyList<string> ClustersOf(Subscriber subscriber) =>
        [.. World.Processes.Where(static one => one.Client is null).Select(static one => one.Name)];

    public string? Describe(StreamEvent parked) => null;

    public async Task<DeliveryProgress> FindProgressAsync(Delivery delivery)
    {
        var subscription = stream.SubscriptionOf(delivery.Subscriber.Id);

        // The stream may count a client as unreachable before this call ends.
        if (delivery.Subscriber.IsClient)
        {
            NoteMissed(subscription);
        }

        var progress = await World.Orleans.FindProgressAsync(Silo, subscription, delivery.Epoch);
        World.Note(progress.Handled is null ? "NoProgress" : "Progress", this, delivery);
        if (progress.Handled is not null)
        {
            subscription.BytesSinceAnswer = 0;
        }

        return progress;
    }

    public bool ShouldDeliver(Subscriber subscriber, StreamEvent candidate)
    {
        var sent = stream.EventOf(candidate);
        if (sent.BreaksFilterOf(subscriber) && !World.IsHealing)
        {
            World.Note("FilterFailed", sent);
            throw new ModelHandler.HandlerException("a broken filter", null);
        }

        return sent.Matches(subscriber);
    }

    public async Task<DeliveryReply> DeliverAsync(Delivery delivery)
    {
        var subscription = stream.SubscriptionOf(delivery.Subscriber.Id);
        World.Note(HasClaim ? "Delivery" : "DeliveryByFormerOwner", this, delivery);
        subscription.CheckCommitted(delivery);
        var reply = await World.Orleans.DeliverAsync(Silo, subscription, delivery);
        World.Note($"Reply{reply.Status}", subscription, reply);
        if (reply.Status is DeliveryStatus.NoHandler or DeliveryStatus.Unreachable)
        {
            NoteMissed(subscription);
        }
        else
        {
            subscription.BytesSinceAnswer = 0;
        }

        return reply;
    }

    protected override async Task OnDeactivateAsync()
    {
        loop.Stop();
        await running;
        if (loop.NeedsSuccessor && Silo.Lease != 0)
        {
            Silo.Waker.WakeSuccessor(stream.Name, Deactivated);
        }

        if (World.Plan.IsCalm && stream.Subscriptions.Exists(static one => one.Stored is { IsAbsent: false } && one.Backlog.Any()))
        {
            World.Note("LeftWithWork", this);
            World.Events.After(HandoverLimit, CheckSuccessor);
        }
    }

    private void NoteMissed(SubscriptionLedger subscription)
    {
        Missed.Add(subscription);
        subscription.WasEverMissed = true;
    }

    private void CheckSuccessor()
    {
        if (stream.NewestClaim == Claim)
        {
            World.Report("PromptHandover", $"{this} has left undelivered events, and has no successor after {HandoverLimit}");
        }
    }
}
