using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>The checks. It sees every call and the store at the same moment, which no silo can.</summary>
internal sealed class GrainLedger(GrainWorld world)
{
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(1);

    private readonly List<ModelRequest> writes = [];
    private readonly List<ModelRequest> oneWayCalls = [];

    /// <summary>The cluster whose drain the operator was told is complete.</summary>
    public ModelCluster? Drained { get; set; }

    /// <summary>True for the silos that must have given up their grains.</summary>
    public Func<ModelSilo, bool> IsAbandoned { get; set; } = static _ => false;

    /// <summary>A one-way call that must still arrive.</summary>
    public ModelRequest? MissingOneWayCall => oneWayCalls.Find(static one => !one.HasRun);

    public void Began(ModelActivation activation, ModelRequest request)
    {
        world.Note("Began", request, activation);
        if (request.HasRun)
        {
            world.Report("AtMostOnce", $"{request} runs a second time, in {activation}");
        }

        request.HasRun = true;
        CheckRefusal(request);
        CheckOwner(activation);
    }

    public void Answered(ModelActivation activation, ModelRequest request)
    {
        CheckOwner(activation);
        var grain = activation.Grain;
        if (MustBeAlone(activation) && !grain.State.StartsWith(StateAt(grain.Key), StringComparison.Ordinal))
        {
            world.Report("NoStaleAnswer", $"{activation} answers {request} from '{grain.State}', but '{StateAt(grain.Key)}' is stored");
        }

        if (request.Method == GrainMethod.Write)
        {
            writes.Add(request);
        }
    }

    public void Abandoned(ModelActivation activation, ModelRequest request, bool hasHadItsTime)
    {
        if (!hasHadItsTime && activation.Ownership.Lease == activation.Silo.Get<LocalSilo>().Lease)
        {
            world.Report("CallsGetTheirTime", $"{activation} has its lease, but gave up {request} before the DeactivationTimeout");
        }
    }

    public void Ended(ModelActivation activation, bool hasMigrated)
    {
        world.Note("Deactivated", activation);
        if (!world.Plan.IsCalm)
        {
            return;
        }

        if (activation.Grain is { HasUnsavedChanges: true, HasConflictWhileOff: false })
        {
            world.Report("LastWritesKept", $"without any fault, {activation} could not store its state");
        }

        if (!hasMigrated && activation.Ownership.Revision is > 0 and var claim)
        {
            world.Events.After(ReleaseTime, () =>
            {
                if (world.Store.RevisionOf(GrainWorld.Keys.Owner(activation.GrainId)) == claim)
                {
                    world.Report("PromptRelease", $"{activation} has ended without a successor, but its claim still blocks the grain");
                }
            });
        }
    }

    /// <summary>Checks what a caller is told.</summary>
    public async Task JudgeAsync(ModelRequest request, Task call)
    {
        if (await call.FailureAsync() is { } failure)
        {
            JudgeFailure(request, failure);
            return;
        }

        world.Note(request.IsOneWay ? "OneWaySent" : "Succeeded", request);
        if (request is TransactionalRequest transactional && (transactional.Forks != 1 || !transactional.HasJoined))
        {
            world.Report("TransactionJoins", $"{request} has succeeded, but its transaction has counted it {transactional.Forks} times");
        }

        if (request is { IsOneWay: true, WasSentWhileOff: false } && world.Plan.IsCalm)
        {
            oneWayCalls.Add(request);
        }
    }

    public void CheckWrites()
    {
        if (writes.Find(one => !StateAt(ModelGrain.KeyOf(one.Target)).Contains(ModelGrain.MarkOf(one))) is { } lost)
        {
            world.Report("NoLostWrite", $"{lost} was acknowledged, but is not stored");
        }
    }

    public void CheckLeases()
    {
        foreach (var activation in world.Silos.SelectMany(static silo => silo.Catalog).Where(static one => !one.IsCopy))
        {
            if (activation.Ownership.Lease is { } lease && IsGone(lease) && lease.IsHeld)
            {
                world.Report("OneActivation", $"{activation} still relies on a lease that has ended");
            }
        }
    }

    // A silo in which a type is not global activates it without a lease. So only a rollout that just removes such silos excludes copies.
    private bool MustBeAlone(ModelActivation activation) => activation is { IsCopy: false, Ownership.IsOff: false }
        && ($"{activation.GrainId.Type}" != RolloutRun.Type
            || world.Plan is { Rollout: null } or { Rollout: Rollout.ToGlobal, Faults: [] });

    private bool IsGone(SiloLease lease) => world.Store.Find(MultiDcLocks.KeyOf(GrainWorld.Keys.SiloLock(lease.Record.Id))) is null;

    private string StateAt(string key) => world.Store.Find(key)?.ValueText() ?? "";

    private void JudgeFailure(ModelRequest request, Exception failure)
    {
        world.Note(failure.GetType().Name, request, failure.Message);
        var isOwn = (failure as GlobalGrainException)?.Grain == request.Target;
        request.IsRefused = isOwn && failure is GlobalGrainUnavailableException;
        CheckRefusal(request);
        if (failure is not (OrleansException or TimeoutException))
        {
            world.Report("NoCrash", $"{request}: {failure}");
        }

        // A transaction that meets a switch may abort. The refusal of a nested call was judged with that call.
        var mayAbort = !isOwn || request is TransactionalRequest { WasSentWhileOff: true };
        if (world.Plan.IsCalm && failure is not OffConflictException && !(failure is GlobalGrainUnavailableException && mayAbort))
        {
            world.Report("CallsSucceed", $"without any fault, {request} has failed: {failure.Message}");
        }
    }

    private void CheckRefusal(ModelRequest request)
    {
        if (request is { HasRun: true, IsRefused: true })
        {
            world.Report("RefusedNeverRuns", $"{request} has run, but its caller was told that it is safe to repeat");
        }
    }

    // The store has one claim for a grain. So this also fails where a second activation could answer, but happens not to be called.
    private void CheckOwner(ModelActivation activation)
    {
        if (activation.IsCopy)
        {
            return;
        }

        var ownership = activation.Ownership;
        var store = world.Store;
        if (IsGone(ownership.Lease!))
        {
            world.Report("OneActivation", $"{activation} serves a call after the end of its lease");
        }
        else if (ownership.IsOff != store.Settings.IsOff(activation.GrainId.Type))
        {
            world.Report("OneActivation", $"{activation} serves a call although it is from before a switch");
        }
        else if (!ownership.IsOff && store.Find(GrainWorld.Keys.Owner(activation.GrainId))?.ModifyRevision.Value != ownership.Revision)
        {
            world.Report("OneActivation", $"{activation} serves a call without the claim");
        }
        else if (!ownership.IsOff && activation.Silo.Cluster == Drained)
        {
            world.Report("DrainIsComplete", $"{activation} serves a call in a drained cluster");
        }
        else if (MustBeAlone(activation) && world.Silos.Exists(silo => silo.Find(activation.GrainId) is { IsCopy: true }))
        {
            world.Report("NoCopyOfGlobal", $"{activation} serves a call with a claim, although another silo has a copy");
        }
        else if (IsAbandoned(activation.Silo))
        {
            world.Report("GrainsStayAway", $"{activation} serves a call in a silo that is unreachable, or was so recently");
        }
    }
}
