using System.Collections.Concurrent;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>The global activations of this silo. Each is here from before its claim until after its end.</summary>
internal sealed class GlobalActivations(LocalSilo silo, ReadPermits permits, DeactivationLimits limits, GlobalGrainMetrics metrics)
{
    private const int DeactivationsAtOnce = 512;

    // After this time, a slow grain no longer delays the others.
    private static readonly TimeSpan SlowDeactivation = TimeSpan.FromSeconds(10);

    // With many busy grains, the waits for transactions must not add up to the host's shutdown timeout.
    private static readonly TimeSpan TransactionBudget = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan BacklogPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<GrainId, Ownership> all = new();

    public ICollection<Ownership> All => all.Values;

    public int Count => all.Count;

    public DeactivationLimits Limits => limits;

    public Ownership? Find(GrainId grain) => all.GetValueOrDefault(grain);

    /// <summary>The order is the same in every process, so that a simulation can be repeated.</summary>
    public Ownership[] FindAll(Func<Ownership, bool> chosen) => [.. All.Where(chosen).OrderBy(static one => one.Id)];

    public Presence PresenceOf(GrainId grain) => Find(grain) switch
    {
        null => Presence.Absent,
        { TakesCalls: true, HoldsNewCalls: false } => Presence.Active,
        _ => Presence.Leaving,
    };

    public void Add(Ownership ownership)
    {
        while (!all.TryAdd(ownership.Grain, ownership))
        {
            // Orleans has given up an activation that hangs.
            if (Find(ownership.Grain) is { } former)
            {
                Remove(former);
            }
        }

        metrics.Activations.Add(1);
    }

    public void Remove(Ownership ownership)
    {
        ownership.End();
        if (all.TryRemove(new(ownership.Grain, ownership)))
        {
            metrics.Activations.Add(-1);
        }
    }

    /// <summary>Completes when no other silo can use a cached result of the removed activations of these types.</summary>
    public Task RevokeReadsAsync(Func<GrainType, bool> chosen) => permits.RevokeAllAsync(grain => chosen(grain.Type));

    /// <summary>The same for single grains.</summary>
    public Task RevokeReadsOfAsync(Func<GrainId, bool> chosen) => permits.RevokeAllAsync(chosen);

    /// <summary>
    /// A grain that is deactivating receives no calls, so a running call that needs a callback would never end. Each deactivation also
    /// forwards the grain's queued calls, and Orleans rejects a call that it has forwarded twice.
    /// </summary>
    public async Task WaitUntilIdleAsync(Func<Ownership, bool> chosen, CancellationToken cancellationToken)
    {
        var beganAt = silo.Time.GetTimestamp();
        while (All.Any(chosen) && silo.Time.GetElapsedTime(beganAt) < BacklogPatience)
        {
            // A single look could fall between two queued calls.
            var seemedIdle = AreAllIdle();
            await Task.Delay(LookPause, silo.Time, cancellationToken);
            if (seemedIdle && AreAllIdle())
            {
                return;
            }
        }

        bool AreAllIdle() => !All.Any(one => one.IsBusy && chosen(one));
    }

    /// <summary>Deactivates some at a time, and returns them. One with a long call may still run afterwards.</summary>
    public async Task<Ownership[]> DeactivateAsync(
        Func<Ownership, bool> chosen, string why, DeactivationReasonCode code, CancellationToken cancellationToken)
    {
        var settings = silo.View.Settings;
        var leaving = FindAll(chosen);
        var beganAt = silo.Time.GetTimestamp();
        ParallelOptions paced = new() { MaxDegreeOfParallelism = DeactivationsAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(leaving, paced, async (one, stop) =>
        {
            if (one.TakesCalls && silo.Time.GetElapsedTime(beganAt) < TransactionBudget)
            {
                await one.Transactions.CloseAsync(TimeSpan.MaxValue, stop);
            }

            one.Deactivate(why, code);

            // A switch ends the grains that remain, so it must give them their full time first.
            var patience = settings.IsSwitching(one.Grain.Type) ? limits.Usual : SlowDeactivation;
            await one.Context.Deactivated.WaitAsync(patience, silo.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });
        return leaving;
    }
}
