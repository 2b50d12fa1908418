using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A write has failed because the grain's type is off, and another cluster's activation has written first.</summary>
internal sealed class OffConflictException() : InconsistentStateException("another activation has written while the type was off");

/// <summary>The application's grain. Its state lists the calls that have changed it, and is written with an ETag and the fence.</summary>
internal sealed class ModelGrain : IGrainMigrationParticipant, IModelMethods
{
    public const string Interface = "IShop";

    private static readonly GrainId Worker = GrainId.Create("worker", "0");

    private readonly GrainWorld world;
    private readonly ModelActivation activation;
    private string? saved;
    private ulong etag;

    public ModelGrain(GrainWorld world, ModelActivation activation)
    {
        this.world = world;
        this.activation = activation;
        Key = KeyOf(activation.GrainId);
        activation.ObservableLifecycle.Subscribe(nameof(ModelGrain), GrainLifecycleStage.SetupState, LoadAsync);
        activation.ObservableLifecycle.AddMigrationParticipant(this);
    }

    public string Key { get; }

    public string State { get; private set; } = "";

    public bool HasUnsavedChanges => State != (saved ?? "");

    /// <summary>True after a failed write. Orleans then drops the activation.</summary>
    public bool IsOutdated { get; private set; }

    public bool HasConflictWhileOff { get; private set; }

    /// <summary>True if it has something in memory that it cannot store.</summary>
    public bool HasTimer { get; private set; }

    private ModelSilo Silo => activation.Silo;

    private GrainId Id => activation.GrainId;

    private GrainId[] LaterGrains => GrainWorld.Grains[(Array.IndexOf(GrainWorld.Grains, Id) + 1)..];

    public static string KeyOf(GrainId grain) => GrainWorld.Keys.State(grain, "state");

    public static string MarkOf(ModelRequest request) => $"[{request.Number}]";

    public async Task InvokeAsync(ModelRequest request)
    {
        world.Ledger.Began(activation, request);
        if (world.Random.OneIn(3))
        {
            await Silo.Clock.SleepAsync(1, world.Plan.Faults is not [] && world.Random.OneIn(8) ? 3_000 : 100);
        }

        if (world.Now < Silo.GrainsHangUntil)
        {
            world.Note("GrainHangs", activation);
            await Silo.Clock.SleepAsync(25_000, 40_000);
        }

        if (world.Plan.HasSlowMethods && world.Now < world.Plan.Length && world.Random.OneIn(20))
        {
            world.Note("SlowMethod", activation);
            await Silo.Clock.SleepAsync(7_000, 24_000);
        }

        switch (request.Method)
        {
            case GrainMethod.Write:
                Change(request);
                await SaveAsync();
                break;
            case GrainMethod.Buffer or GrainMethod.Tick:
                Change(request);
                break;
            case GrainMethod.StartTimer:
                HasTimer = true;
                break;
            case GrainMethod.CachedRead:
                request.Result = world.CachedReads.ResultOf(Id);
                break;
            case GrainMethod.CallOther:
                await CallOtherAsync("NestedCall");
                break;
            case GrainMethod.Deactivate:
                activation.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "It is idle."));
                break;
            case GrainMethod.Migrate:
                activation.Migrate(null);
                break;
            case GrainMethod.CallSelf:
                await Silo.CallAsync(new(world.NextNumber(), Id, GrainMethod.Read) { Timeout = TimeSpan.FromSeconds(1) }, Id);
                break;
            case GrainMethod.CallWithoutRelay when LaterGrains is [var other, ..]:
                await Silo.CallWithoutRelayAsync(new(world.NextNumber(), other, GrainMethod.Read));
                break;
        }
    }

    public async Task OnDeactivateAsync()
    {
        if (world.Plan.MovesWithoutLoss && activation.Ownership.FollowsCallers && (HasTimer || HasUnsavedChanges))
        {
            world.Report("MovesLoseNothing", $"{activation} follows its callers with {(HasTimer ? "a timer" : "unsaved changes")}");
        }

        // This method may change whatever a cached read returns.
        if (activation.Ownership.IsValid)
        {
            world.CachedReads.NoteChange(Id);
        }

        if (HasUnsavedChanges && !IsOutdated)
        {
            // The ledger judges the outcome of this call.
            await CallOtherAsync("CallFromDeactivation").FailureAsync();
            await SaveAsync();
            world.Note("LastWrite", activation);
        }
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        dehydrationContext.TryAddValue(nameof(saved), saved);
        dehydrationContext.TryAddValue(nameof(etag), etag);
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        rehydrationContext.TryGetValue(nameof(saved), out saved);
        rehydrationContext.TryGetValue(nameof(etag), out etag);
        State = saved ?? "";
    }

    private void Change(ModelRequest request)
    {
        State += MarkOf(request);

        // Nobody learns of the changes of a former owner.
        if (activation is { IsCopy: false, Ownership.IsValid: true })
        {
            world.CachedReads.NoteChange(Id);
        }
    }

    private Task CallOtherAsync(string kind)
    {
        if (LaterGrains is not [_, ..] later)
        {
            return Task.CompletedTask;
        }

        world.Note(kind, activation);
        var method = world.Random.PickOf(GrainMethod.Buffer, GrainMethod.Write, GrainMethod.CallOther);
        var request = GrainWorkload.NewRequest(world, world.Random.Pick(later), method);
        return world.Random.OneIn(3) ? CallThroughWorkerAsync(request) : Silo.CallAsync(request, Id);
    }

    // A stateless worker is not global, and runs in its caller's silo.
    private async Task CallThroughWorkerAsync(ModelRequest request)
    {
        var toWorker = new ModelRequest(world.NextNumber(), Worker, GrainMethod.CallOther);
        await Silo.Filter.Invoke(new FilterContext(toWorker, Silo.Version, _ => Silo.CallAsync(request, Worker)) { SourceId = Id });
    }

    private async Task LoadAsync(CancellationToken cancellationToken)
    {
        if (saved is null)
        {
            var level = Silo.Get<StateFence>().LevelOfRead(activation);
            var entry = await Silo.Get<ProviderConnection>().Keyspace.WithReadLevel(level).GetEntryAsync(Key, cancellationToken);
            State = saved = entry?.ValueText() ?? "";
            etag = entry?.ModifyRevision.Value ?? 0;
        }
    }

    private async Task SaveAsync()
    {
        try
        {
            var written = State;
            var result = await Silo.Get<ProviderConnection>().Keyspace.BatchAsync(
                [Conditions.Is(Key, etag), .. Silo.Get<StateFence>().Of(Id, activation)], [Do.Put(Key, written)]);
            if (!result.Succeeded)
            {
                HasConflictWhileOff = (activation.IsCopy || activation.Ownership.IsOff) && world.Store.RevisionOf(Key) != etag;
                throw HasConflictWhileOff ? new OffConflictException() : new InconsistentStateException("the store has refused the write");
            }

            saved = written;
            etag = result.Revision.Value;
        }
        catch (Exception exception) when (exception is InconsistentStateException or MultiDcException)
        {
            IsOutdated = true;
            activation.Deactivate(new(DeactivationReasonCode.ApplicationError, exception.Message));
            throw;
        }
    }
}
