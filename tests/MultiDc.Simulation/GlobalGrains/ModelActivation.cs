using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>An activation's queue and life, with the steps in the order of Orleans' <c>ActivationData</c>.</summary>
internal sealed class ModelActivation : IGrainContext
{
    private static readonly TimeSpan DeactivationTimeout = TimeSpan.FromSeconds(30);

    private readonly GrainWorld world;
    private readonly ModelLifecycle lifecycle = new();
    private readonly Dictionary<Type, object?> components = [];
    private readonly List<GrainMessage> waiting = [];
    private readonly List<GrainMessage> running = [];
    private readonly CancellationTokenSource activating = new();
    private readonly TaskCompletionSource idle = new();
    private readonly TaskCompletionSource settled = new();
    private readonly TaskCompletionSource deactivated = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private DeactivationReason? reason;
    private TimeSpan? deactivatingSince;
    private Task barrier = Task.CompletedTask;
    private bool hasActivated;

    public ModelActivation(GrainWorld world, ModelSilo silo, GrainId grain)
    {
        this.world = world;
        Silo = silo;
        GrainId = grain;
        Number = world.NextNumber();
        if (!IsCopy)
        {
            silo.Get<ActivationGuard>().Configure(this);
        }

        Grain = new(world, this);
    }

    public int Number { get; }

    public ModelSilo Silo { get; }

    public GrainId GrainId { get; }

    public ModelGrain Grain { get; }

    /// <summary>True if its type is not global in its silo. It then has no <see cref="Ownership"/>.</summary>
    public bool IsCopy => Silo.HasCopies && $"{GrainId.Type}" == RolloutRun.Type;

    public Ownership Ownership => (Ownership)components[typeof(Ownership)]!;

    public bool IsMigrating { get; private set; }

    public IGrainLifecycle ObservableLifecycle => lifecycle;

    public Task Deactivated => deactivated.Task;

    public object GrainInstance => Grain;

    public GrainReference GrainReference => throw new NotSupportedException();

    public ActivationId ActivationId => throw new NotSupportedException();

    public GrainAddress Address => throw new NotSupportedException();

    public IServiceProvider ActivationServices => throw new NotSupportedException();

    public IWorkItemScheduler Scheduler => throw new NotSupportedException();

    public object GetTarget() => Grain;

    public object? GetComponent(Type componentType) => components.GetValueOrDefault(componentType);

    public void SetComponent<TComponent>(TComponent? value)
        where TComponent : class => components[typeof(TComponent)] = value;

    public bool Equals(IGrainContext? other) => ReferenceEquals(this, other);

    public override string ToString() => $"activation {Number} of {GrainId} in {Silo}";

    public void ReceiveMessage(object message)
    {
        waiting.Add((GrainMessage)message);
        TakeTurns();
    }

    /// <summary>A timer fires. Its tick passes the call filters, but is never forwarded.</summary>
    public void Tick()
    {
        if (hasActivated && reason is null && running is [] && waiting is [])
        {
            ReceiveMessage(new GrainMessage(new(world.NextNumber(), GrainId, GrainMethod.Tick), 0, [], TimeSpan.MaxValue, static _ => { }));
        }
    }

    public void Rehydrate(IRehydrationContext context) => lifecycle.Rehydrate(context);

    public void Activate(Dictionary<string, object>? requestContext, CancellationToken cancellationToken = default) =>
        world.Watch(ActivateAsync([.. requestContext ?? []]));

    public void Migrate(Dictionary<string, object>? requestContext, CancellationToken cancellationToken = default)
    {
        IsMigrating = true;
        Deactivate(new(DeactivationReasonCode.Migrating, "It migrates."), cancellationToken);
    }

    public void Deactivate(DeactivationReason deactivationReason, CancellationToken cancellationToken = default)
    {
        if (reason is null)
        {
            reason = deactivationReason;
            deactivatingSince = world.Now;
            world.Note("Deactivating", this, deactivationReason.Description);
            barrier = IsCopy ? Task.CompletedTask : Silo.Get<ReadPermits>().EndReadsAsync(Ownership);
            Silo.Clock.Post(TimeSpan.Zero, () => world.Watch(DeactivateAsync()));
        }
    }

    private async Task ActivateAsync(KeyValuePair<string, object>[] context)
    {
        ModelCluster.Import(context);
        if (await lifecycle.StartAsync(activating.Token).WaitAsync(activating.Token).FailureAsync() is { } failure)
        {
            world.Note("ActivationFailed", this, failure.Message);
            Deactivate(new(DeactivationReasonCode.ActivationFailed, failure, "It has not activated."));
        }
        else if (reason is null)
        {
            hasActivated = true;
            world.CachedReads.NoteChange(GrainId);
            world.Note("Activated", this);
            settled.SetResult();
            TakeTurns();
        }
    }

    private void TakeTurns()
    {
        while (hasActivated && reason is null && waiting.Find(MayRun) is { } message)
        {
            if (message.Version > Silo.Version)
            {
                Deactivate(new(DeactivationReasonCode.IncompatibleRequest, "Its version is too old."));
                break;
            }

            waiting.Remove(message);
            if (world.Now <= message.ExpiresAt)
            {
                running.Add(message);
                world.Watch(InvokeAsync(message));
            }
        }

        if (reason is not null && running is [])
        {
            idle.TrySetResult();
        }
    }

    private bool MayRun(GrainMessage message) =>
        message.Request.IsRead || running.TrueForAll(static other => other.Request.IsRead);

    private async Task InvokeAsync(GrainMessage message)
    {
        ModelCluster.Import(message.Context);
        var request = message.Request;
        Task? method = null;
        var call = new FilterContext(request, message.Version, _ => method = Grain.InvokeAsync(request)) { TargetContext = this };
        var failure = await (IsCopy ? call.Invoke() : Silo.Get<ActivationGuard>().InvokeAsync(call, Ownership)).FailureAsync();
        if (failure is null)
        {
            world.Ledger.Answered(this, request);
        }
        else if (method is { IsCompleted: false })
        {
            // The silo's clock may run fast.
            world.Ledger.Abandoned(this, request, hasHadItsTime: world.Now - deactivatingSince >= 0.9 * DeactivationTimeout);
        }

        message.Answer(failure is null ? Response.FromResult(request.Result ?? request.Number) : Response.FromException(failure));
        running.Remove(message);
        Silo.Clock.Post(TimeSpan.Zero, TakeTurns);
    }

    private async Task DeactivateAsync()
    {
        using var timeout = new CancellationTokenSource(DeactivationTimeout, Silo.Clock);
        await activating.CancelAsync();
        TakeTurns();
        await idle.Task;
        await barrier;
        var grainFailure = hasActivated ? await Grain.OnDeactivateAsync().WaitAsync(timeout.Token).FailureAsync() : null;
        var stopFailure = await lifecycle.StopAsync(timeout.Token).WaitAsync(timeout.Token).FailureAsync();
        var mayMigrate = IsMigrating && (grainFailure ?? stopFailure) is null && !Grain.IsOutdated && !timeout.IsCancellationRequested;
        var hasMigrated = mayMigrate && await TryMigrateAsync(timeout.Token);

        Silo.Cluster.Unregister(this);
        await Silo.Clock.SleepAsync(0, 3);
        Silo.Catalog.Remove(this);
        world.Ledger.Ended(this, hasMigrated);
        settled.TrySetResult();
        deactivated.SetResult();
        foreach (var message in waiting)
        {
            if (reason?.Exception is { } failure)
            {
                message.Answer(Response.FromException(failure));
            }
            else
            {
                Silo.Cluster.Forward(Silo, message);
            }
        }
    }

    // The source waits until the new activation is valid or has ended.
    private async Task<bool> TryMigrateAsync(CancellationToken cancellationToken)
    {
        var cluster = Silo.Cluster;
        if (cluster.Place(0, []) is not { } target || target == Silo)
        {
            world.Note("MigrationStayed", this);
            return false;
        }

        var values = lifecycle.Dehydrate();
        var accepted = new TaskCompletionSource();
        target.Clock.Post(cluster.NextLatency(), () => world.Watch(AcceptAsync()));
        return await accepted.Task.WaitAsync(cancellationToken).FailureAsync() is null;

        async Task AcceptAsync()
        {
            if (cluster.TryCreate(target, GrainId, Deactivated.IsCompleted ? null : this) is { } successor)
            {
                successor.Rehydrate(values);
                successor.Activate(null, CancellationToken.None);
                await successor.settled.Task;
                world.Note(successor.hasActivated ? "Migrated" : "MigrationRefused", successor);
            }

            Silo.Clock.Post(cluster.NextLatency(), accepted.SetResult);
        }
    }
}
