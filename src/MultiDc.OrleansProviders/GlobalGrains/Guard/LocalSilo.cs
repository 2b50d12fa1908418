using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using MultiDc.Client.Clocks;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>One lease of this silo.</summary>
internal sealed class SiloLease(SiloRecord record, IHeldLock held)
{
    private readonly ConcurrentDictionary<GrainType, long> claims = new();

    // Its public properties may block while they wait for a confirmation.
    private readonly DistributedLock? own = held as DistributedLock;
    private volatile bool isLost;

    public SiloRecord Record => record;

    /// <summary>Reads the clock. Once it is false, it stays false. An answer from memory also needs <see cref="ConfirmAsync"/>.</summary>
    public bool IsHeld
    {
        get
        {
            if (!(own?.IsAlive ?? held.IsHeld))
            {
                isLost = true;
            }

            return !isLost;
        }
    }

    /// <summary>How long the lease certainly lasts. Zero while it awaits a confirmation.</summary>
    public TimeSpan TimeLeft => IsHeld ? own?.CertainTimeLeft ?? held.TimeLeft : TimeSpan.Zero;

    /// <summary>The types that may have a stored claim under this lease, with or without an activation.</summary>
    public IEnumerable<GrainType> ClaimedTypes => claims.Where(static count => count.Value != 0).Select(static count => count.Key);

    /// <summary>Completes at once, unless the wall clock has jumped past the lease's end. Then it awaits a renewal or the loss.</summary>
    public Task ConfirmAsync() => own?.ConfirmAsync() ?? Task.CompletedTask;

    /// <summary>A claim counts from before it is written until it is known to be refused or released.</summary>
    public void CountClaim(GrainType type, int change) =>
        claims.AddOrUpdate(type, static (_, change) => change, static (_, count, change) => count + change, change);
}

/// <summary>Holds this silo's <see cref="SiloState"/>, and keeps it in step with the lease and the view.</summary>
internal sealed class LocalSilo(
    ApplicationWatch watch, ILocalSiloDetails details, IClusterMembershipService membership, IOptions<MultiDcGlobalGrainOptions> options)
{
    private readonly Lock gate = new();
    private volatile SiloState state = new(details.ClusterId, $"{details.SiloAddress}", options.Value.Home);
    private volatile SiloLease? lease;

    public TimeProvider Time { get; } = options.Value.Time;

    /// <summary>The clock for permits that this silo holds.</summary>
    public WaryClock WaryTime { get; } = new(options.Value.Time);

    public Random Random { get; } = options.Value.Random;

    public Func<Guid> NewId { get; } = options.Value.NewId;

    public TimeSpan TidyPeriod { get; } = options.Value.TidyPeriod;

    public PassedCalls PassedCalls { get; } = new();

    public SiloState State
    {
        get
        {
            var known = state;
            var isCurrent = known.View == watch.View && (known.Self is null || Lease is not null);
            return isCurrent ? known : Change(static current => current);
        }
    }

    public ApplicationView View => watch.View;

    /// <inheritdoc cref="ApplicationWatch.EndedHolds"/>
    public int EndedHolds => watch.EndedHolds;

    /// <summary>Null unless it is held.</summary>
    public SiloLease? Lease => lease is { IsHeld: true } held ? held : null;

    public SiloState Change(Func<SiloState, SiloState> transition)
    {
        lock (gate)
        {
            var current = state with { View = watch.View };
            return state = transition(Lease is null ? current.WithoutLease() : current);
        }
    }

    public void BeginLease(SiloLease granted, ApplicationView firstView) => Change(current =>
    {
        lease = granted;
        return current.WithLease(granted.Record, firstView);
    });

    public void EndLease() => lease = null;

    /// <summary>
    /// Orleans also places grains on members that have withdrawn or have no lease. While there is one, the current call asks for this silo.
    /// </summary>
    public void AvoidIneligibleMembers()
    {
        var view = View;
        var hasIneligibleMember = view.Clusters[details.ClusterId].Any(view.IsWithdrawn) || membership.CurrentSnapshot.Members.Values
            .Any(member => member.Status == SiloStatus.Active && !view.Addresses.Contains(member.SiloAddress.ToParsableString()));
        if (hasIneligibleMember && RequestContext.Get(IPlacementDirector.PlacementHintKey) is null)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, details.SiloAddress);
        }
    }

    /// <summary>Two clusters may have one ClusterId, so the membership decides.</summary>
    public bool IsInCluster(SiloRecord silo) => silo.Cluster == details.ClusterId
        && membership.CurrentSnapshot.GetSiloStatus(SiloAddress.FromParsableString(silo.Address))
            is not (SiloStatus.None or SiloStatus.Dead);
}
