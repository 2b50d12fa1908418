using System.Diagnostics.CodeAnalysis;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>The right of one activation to answer and to write. While its type is off, it has a lease and no claim.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The sources have neither timers nor wait handles.")]
internal sealed class Ownership(IGrainContext context, Guid id, TimeProvider time, DeactivationLimits limits) : IGrainMigrationParticipant
{
    private const string MigrationKey = "multidc.claim";

    // Orleans delivers nothing to a grain that it deactivates, but waits for its running calls. So a call that waits for another message
    // would keep the grain from all clusters for hours. The calls of the commit protocol do that.
    private static readonly TimeSpan ProtocolPatience = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource protocolCalls = new();
    private readonly CancellationTokenSource otherCalls = new();
    private volatile int runningCalls;
    private volatile bool wasCalled;
    private volatile bool hasLoaded;
    private volatile bool isLeaving;
    private volatile bool hasEnded;
    private volatile bool holdsNewCalls;
    private volatile bool wasHeld;
    private volatile PatientCaller? patientCaller;

    public IGrainContext Context => context;

    public GrainId Grain => context.GrainId;

    public Guid Id => id;

    public SiloLease? Lease { get; set; }

    /// <summary>True if it was admitted while its type was off.</summary>
    public bool IsOff { get; set; }

    /// <summary>What it stores. Null while its type is off.</summary>
    public Claim? Claim { get; set; }

    /// <summary>The revision of its claim. Zero without one.</summary>
    public ulong Revision { get; set; }

    /// <summary>After a migration: the revision of the claim under which its memory was fresh.</summary>
    public ulong? InheritedRevision { get; private set; }

    /// <summary>True once Orleans has found another silo for its migration. Without one, a migration is just a deactivation.</summary>
    public bool IsDehydrated { get; private set; }

    /// <summary>The cluster for which it reserves the grain when it ends.</summary>
    public string? Successor { get; set; }

    /// <summary>True if the successor is the cluster of its callers.</summary>
    public bool FollowsCallers { get; set; }

    /// <summary>The timestamp at which the grain followed its callers here, or was too busy to follow them elsewhere.</summary>
    public long? RestsSince { get; set; }

    /// <summary>Null until a caller enumerates one of its results.</summary>
    public OpenEnumerations? Enumerations { get; set; }

    /// <summary>Null until another cluster calls it, and if its class does not follow callers.</summary>
    public CallerTally? Callers { get; set; }

    /// <summary>True while new calls wait at their callers, because it is about to move.</summary>
    public bool HoldsNewCalls { get => holdsNewCalls; set => holdsNewCalls = value; }

    /// <summary>True if a restore has ended it. Calls that it still makes come from a state that was discarded.</summary>
    public bool WasHeld { get => wasHeld; set => wasHeld = value; }

    /// <summary>Null unless its class has cached reads.</summary>
    public ActivationReads? Reads { get; set; }

    /// <summary>Null until it sets, cancels or runs a deadline.</summary>
    public GrainDeadlines? Deadlines { get; set; }

    /// <summary>True once it has ended, and no other silo can use its cached results.</summary>
    public bool AreReadsRevoked { get; set; }

    /// <summary>Created on first use, because most grains have none.</summary>
    public OpenTransactions Transactions => field ?? Interlocked.CompareExchange(ref field, new(time), null) ?? field;

    /// <summary>The group of <see cref="DirectoryHandover"/> in which its last transactional call was counted.</summary>
    public OpenTransactions? Group { get; set; }

    public bool IsValid => !hasEnded && Lease is { IsHeld: true };

    /// <summary>True if a running call has outlasted the limit of its deactivation.</summary>
    public bool WasCutOff { get; private set; }

    public bool TakesCalls => !hasEnded && !isLeaving;

    /// <summary>True before its first call and while any call runs, when further calls may be queued.</summary>
    public bool IsBusy => TakesCalls && (!wasCalled || runningCalls > 0);

    /// <summary>True until its first call or write. Its states are then as they were when it took its claim.</summary>
    public bool IsLoading => !hasLoaded;

    /// <inheritdoc cref="SiloLease.ConfirmAsync"/>
    public Task ConfirmLeaseAsync() => Lease?.ConfirmAsync() ?? Task.CompletedTask;

    public void EndLoading() => hasLoaded = true;

    public RunningCall BeginCall()
    {
        Interlocked.Increment(ref runningCalls);
        wasCalled = true;
        return new(this);
    }

    /// <summary>A method or a client can have a longer timeout than this silo. A deactivation then waits as long as that caller.</summary>
    public void NoteCallerTimeout(TimeSpan timeout)
    {
        if (timeout > limits.Usual && timeout > TimeLeftOfCaller())
        {
            patientCaller = new(time.GetTimestamp(), timeout);
        }
    }

    /// <summary>Running calls and <c>OnDeactivateAsync</c> may still answer and write.</summary>
    public void Deactivate(string why, DeactivationReasonCode code = DeactivationReasonCode.RuntimeRequested)
    {
        if (!Interlocked.Exchange(ref isLeaving, true))
        {
            CancelLaterAsync(protocolCalls, ProtocolPatience).Ignore();
            CancelLaterAsync(otherCalls, DeactivationLimits.LongerOf(limits.For(code), TimeLeftOfCaller())).Ignore();
        }

        context.Deactivate(new(code, why));
    }

    /// <summary>No answer or write follows. False if it had ended before.</summary>
    public bool End()
    {
        var hadEnded = Interlocked.Exchange(ref hasEnded, true);
        protocolCalls.CancelAsync().Ignore();
        otherCalls.CancelAsync().Ignore();
        return !hadEnded;
    }

    /// <summary>Cancelled when Orleans must no longer wait for a running call.</summary>
    public CancellationToken PatienceOf(bool isOfCommitProtocol) => (isOfCommitProtocol ? protocolCalls : otherCalls).Token;

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        IsDehydrated = true;

        // Without a revision, the new activation is refused.
        var isMemoryUsable = (Reads is null || AreReadsRevoked) && Deadlines is not { HasUnsavedChanges: true };
        dehydrationContext.TryAddValue(MigrationKey, isMemoryUsable ? Revision : 0);
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext) =>
        InheritedRevision = rehydrationContext.TryGetValue(MigrationKey, out ulong revision) ? revision : 0;

    private TimeSpan TimeLeftOfCaller()
    {
        var left = patientCaller is { } caller ? caller.Timeout - time.GetElapsedTime(caller.CalledAt) : TimeSpan.Zero;
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private async Task CancelLaterAsync(CancellationTokenSource calls, TimeSpan patience)
    {
        await Task.Delay(patience, time, calls.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (calls == otherCalls && !hasEnded && runningCalls > 0)
        {
            WasCutOff = true;
        }

        await calls.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>Keeps the activation busy until it is disposed of.</summary>
    internal readonly struct RunningCall(Ownership ownership) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref ownership.runningCalls);
    }

    private sealed record PatientCaller(long CalledAt, TimeSpan Timeout);
}
