using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>Claims a grain before its state is read, checks the lease around each call, and releases the claim at the end.</summary>
internal sealed partial class ActivationGuard(
    LocalSilo silo, GlobalActivations activations, Claims claims, OwnerHints hints, ReadPermits permits, MigrationProbe isMigrating,
    GlobalGrainMetrics metrics, ILogger<ActivationGuard> logger) : IConfigureGrainContext
{
    /// <summary>In the request context: a grain that another cluster has placed here, although this one knows another home.</summary>
    public const string InvitationKey = "multidc.invited";

    private const string Ended = "its lease or its claim has ended";

    // Callers without the relay do not try again. So an activation waits for a silo's first lease, and for the end of a switch.
    private static readonly TimeSpan OpeningPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MigrationPatience = TimeSpan.FromSeconds(5);

    public void Configure(IGrainContext context)
    {
        var ownership = new Ownership(context, silo.NewId(), silo.Time, activations.Limits);
        context.SetComponent(ownership);
        context.ObservableLifecycle.AddMigrationParticipant(ownership);
        context.ObservableLifecycle.Subscribe(
            nameof(ActivationGuard), GrainLifecycleStage.First, stop => AdmitAsync(ownership, stop), stop => EndAsync(ownership, stop));
        RemoveAfterEndAsync(ownership).Ignore();
    }

    public async Task InvokeAsync(IIncomingGrainCallContext call, Ownership ownership)
    {
        // The call counts while it waits for the lease. Otherwise a move could begin, and lose what the call then changes in memory.
        using var counted = ownership.BeginCall();
        await ownership.ConfirmLeaseAsync();
        if (!ownership.IsValid)
        {
            ownership.Deactivate(Ended);
            throw new NotOwnerException(ownership.Grain, Ended);
        }

        ownership.EndLoading();
        GrainMover.CountCall(ownership, call, silo.Time);
        var running = ownership.Reads is { } reads && GrainMethods.KindOf(call.Request) is MethodKind.Changing or MethodKind.Tick
            ? ChangeAsync(call, ownership, reads)
            : call.Invoke();
        var patience = running.IsCompleted ? default : ownership.PatienceOf(OrleansTypes.IsOfTransactions(call.Request.GetInterfaceType()));
        try
        {
            try
            {
                await running.WaitAsync(patience);
            }
            finally
            {
                await ownership.ConfirmLeaseAsync();
            }
        }
        catch (OperationCanceledException abandoned) when (patience.IsCancellationRequested && abandoned.CancellationToken == patience)
        {
            var why = ownership.IsValid ? "it had to move" : Ended;

            // The method may have changed half of its state, which OnDeactivateAsync must not store.
            if (patience == ownership.PatienceOf(isOfCommitProtocol: false))
            {
                ownership.End();
            }

            running.Ignore();
            throw Withhold(ownership, why);
        }
        catch (Exception) when (!ownership.IsValid)
        {
            throw Withhold(ownership);
        }
        catch (Exception nested) when (PlacementFailures.CouldCauseRetry(nested, ownership.Grain)
            || (nested is GlobalGrainException refusal and not GlobalGrainOutcomeUnknownException && refusal.Grain == ownership.Grain))
        {
            // The caller would take it for a refusal of this call, and repeat that.
            throw new GlobalGrainOutcomeUnknownException(ownership.Grain, nested.Message);
        }

        if (!ownership.IsValid)
        {
            throw Withhold(ownership);
        }
    }

    /// <summary>An activation cannot tell who has invited it. So it is sent home if the invitation arrives with a client's call.</summary>
    public void RefuseInvitationOfClient(Ownership ownership)
    {
        if (ownership.Grain.Equals(RequestContext.Get(InvitationKey)) && !ownership.IsOff
            && !ClusterPlacement.BelongsHere(silo.State, ownership.Grain))
        {
            const string Why = "its home is another cluster";
            ownership.Deactivate(Why);
            throw new NotOwnerException(ownership.Grain, Why);
        }
    }

    private Task ChangeAsync(IIncomingGrainCallContext call, Ownership ownership, ActivationReads reads) =>
        permits.ChangeAsync(
            ownership, reads, () => ownership.IsValid ? call.Invoke() : throw new NotOwnerException(ownership.Grain, Ended));

    // The answer, or the exception, may come from outdated memory.
    private GlobalGrainOutcomeUnknownException Withhold(Ownership ownership, string why = Ended)
    {
        metrics.UnknownCalls.Add(1);
        ownership.Deactivate(why);
        return new(ownership.Grain, $"{why} during the call");
    }

    private async Task AdmitAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        var beganAt = silo.Time.GetTimestamp();
        while (ClaimRules.Admit(silo.State, ownership.Grain, isInvited: true) is Admission.Refused { IsWorthWaiting: true }
            && silo.Time.GetElapsedTime(beganAt) < OpeningPatience)
        {
            await Task.Delay(LookPause, silo.Time, cancellationToken);
        }

        string? refusal;
        try
        {
            refusal = await ClaimAsync(ownership, cancellationToken) ?? (ownership.IsValid ? null : Ended);
        }
        catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false })
        {
            refusal = exception.Message;
        }

        if (refusal is not null)
        {
            // Otherwise Orleans lets the callers of a failed activation wait for 5 s.
            var exception = new NotOwnerException(ownership.Grain, refusal) { IsSiloStopping = silo.State.IsStopping };
            activations.Remove(ownership);
            ownership.Context.Deactivate(new(DeactivationReasonCode.ActivationFailed, exception, refusal), CancellationToken.None);
            throw exception;
        }
    }

    private async Task<string?> ClaimAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        // It is listed before the checks. So whoever changes their outcome afterwards finds it.
        cancellationToken.ThrowIfCancellationRequested();
        ownership.Reads = ownership.Context.GrainInstance is { } instance && GrainMethods.HasCachedReads(instance.GetType()) ? new() : null;
        activations.Add(ownership);
        var grain = ownership.Grain;
        if ((ownership.Lease = silo.Lease) is not { } lease)
        {
            return silo.State.DescribeLackOfLease();
        }

        // A drain looks for activations with a claim, so this too comes before the checks.
        ownership.Claim = new(lease.Record.Id, ownership.Id);
        var state = silo.Change(current => current.AfterAdmission(grain.Type));

        // A grain that migrates was in this cluster already, wherever its home is.
        var isInvited = ownership.InheritedRevision > 0 || grain.Equals(RequestContext.Get(InvitationKey));
        switch (ClaimRules.Admit(state, grain, isInvited))
        {
            case Admission.Refused refused:
                return refused.Reason;
            case Admission.WithoutClaim:
                ownership.IsOff = true;
                ownership.Claim = null;
                await claims.DropFormerAsync(ownership, cancellationToken);
                return null;
            default:
                lease.CountClaim(grain.Type, 1);
                var obstacle = await claims.TakeAsync(ownership, cancellationToken);
                if (obstacle is not null)
                {
                    lease.CountClaim(grain.Type, -1);
                }

                return obstacle;
        }
    }

    // A grain that migrates leaves its claim to its successor, which does not read its state again.
    private async Task EndAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        ownership.End();
        hints.Forget(ownership.Grain);
        await permits.RevokeAsync(ownership.Grain);
        ownership.AreReadsRevoked = true;
        if (!isMigrating(ownership.Context))
        {
            await ReleaseAsync(ownership, cancellationToken);
        }
    }

    private async Task ReleaseAsync(Ownership ownership, CancellationToken cancellationToken)
    {
        try
        {
            if (ownership is { Revision: > 0, Lease.IsHeld: true })
            {
                await claims.ReleaseAsync(ownership, cancellationToken);
                ownership.Lease.CountClaim(ownership.Grain.Type, -1);
            }
        }
        catch (Exception exception) when (exception is MultiDcException or OperationCanceledException)
        {
            LogNotReleased(logger, ownership.Grain, exception.Message);
        }

        ownership.Revision = 0;
    }

    // Orleans skips the lifecycle if a deactivation hangs, or is out of time.
    private async Task RemoveAfterEndAsync(Ownership ownership)
    {
        await ownership.Context.Deactivated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ownership.End();
        if (!ownership.AreReadsRevoked)
        {
            await permits.RevokeAsync(ownership.Grain).ConfigureAwait(false);
        }

        if (ownership is { IsDehydrated: true, Revision: > 0, Lease.IsHeld: true })
        {
            await Task.Delay(MigrationPatience, silo.Time).ConfigureAwait(false);
        }

        activations.Remove(ownership);
        if (!ownership.IsDehydrated)
        {
            await ReleaseAsync(ownership, CancellationToken.None).ConfigureAwait(false);
        }
    }

    [LoggerMessage(6351, LogLevel.Debug, "The claim on {Grain} was not released, and goes with the next call: {Reason}")]
    private static partial void LogNotReleased(ILogger logger, GrainId grain, string reason);
}
