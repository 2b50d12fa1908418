using System.Collections.Concurrent;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// When a silo shuts down, Orleans also deactivates the grains of other silos whose directory entries it held. So the stopping silo first
/// lets the transactions of those grains end. New ones wait until the entries have another silo.
/// </summary>
internal sealed class DirectoryHandover(
    IServiceProvider services, LocalSilo silo, ILocalSiloDetails details, IClusterMembershipService membership,
    GlobalActivations activations)
{
    private const string EntryLost = "The silo with its directory entry is shutting down.";

    // The stopping silo may hang.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ShutdownPatience = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<SiloAddress, OpenTransactions> byDirectory = new();

    /// <summary>The transactions of all grains in this silo whose directory entries are in the same silo as this grain's.</summary>
    public OpenTransactions GroupOf(Ownership ownership, TransactionCall call)
    {
        var group = Of(OrleansRuntime.FindDirectorySilo(services, ownership.Grain) ?? details.SiloAddress);
        if (ownership.Group is { } former && former != group && former.Refuses(call))
        {
            // Orleans moves the entries first, and deactivates their grains a moment later.
            ownership.Deactivate(EntryLost);
            return former;
        }

        return ownership.Group = group;
    }

    /// <summary>Runs in the other silos, when <see cref="SiloPeers"/> of the stopping one asks.</summary>
    public Task PauseAsync(SiloAddress stopping)
    {
        var group = Of(stopping);
        Task.Run(() => FollowShutdownAsync(stopping, group)).Ignore();
        return group.CloseAsync(Patience, CancellationToken.None);
    }

    // A commit that has outlasted the pause gets no more votes. Only a deactivation through its ownership cuts that wait short.
    private async Task FollowShutdownAsync(SiloAddress stopping, OpenTransactions group)
    {
        var beganAt = silo.Time.GetTimestamp();
        while (membership.CurrentSnapshot.GetSiloStatus(stopping) == SiloStatus.Active)
        {
            if (silo.State.IsStopping || silo.Time.GetElapsedTime(beganAt) >= ShutdownPatience)
            {
                return;
            }

            await Task.Delay(PollPause, silo.Time).ConfigureAwait(false);
        }

        Array.ForEach(activations.FindAll(one => one.Group == group), static one => one.Deactivate(EntryLost));
    }

    private OpenTransactions Of(SiloAddress directory)
    {
        if (byDirectory.TryGetValue(directory, out var known))
        {
            return known;
        }

        var members = membership.CurrentSnapshot;
        foreach (var gone in byDirectory.Keys.Where(one => members.GetSiloStatus(one) is SiloStatus.Dead or SiloStatus.None))
        {
            byDirectory.TryRemove(gone, out _);
        }

        return byDirectory.GetOrAdd(directory, new OpenTransactions(silo.Time));
    }
}
