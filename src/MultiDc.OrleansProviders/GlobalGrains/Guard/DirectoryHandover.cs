using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Concurrency;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>The address at which a stopping silo reaches the <see cref="DirectoryHandover"/> of another.</summary>
[Alias("MultiDc.IHandoverGrain"), GrainInterfaceType("multidc.handover")]
internal interface IHandoverGrain : IGrainWithGuidKey
{
    [Alias("Prepare")]
    Task PrepareAsync(SiloAddress stopping);
}

/// <inheritdoc/>
[GrainType(TypeName), StatelessWorker(1)]
internal sealed class HandoverGrain : Grain, IHandoverGrain
{
    public const string TypeName = "multidc.handover";

    public Task PrepareAsync(SiloAddress stopping) =>
        ServiceProvider.GetService<DirectoryHandover>()?.PauseAsync(stopping) ?? Task.CompletedTask;
}

/// <summary>
/// When a silo shuts down, Orleans also deactivates the grains of other silos whose directory entries it held. So the stopping silo first
/// lets the transactions of those grains end. New ones wait until the entries have another silo.
/// </summary>
internal sealed partial class DirectoryHandover(
    IServiceProvider services, LocalSilo silo, ILocalSiloDetails details, IClusterMembershipService membership,
    GlobalActivations activations, ILogger<DirectoryHandover> logger)
{
    private const string EntryLost = "The silo with its directory entry is shutting down.";

    // The stopping silo may hang, and so may the others.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ShutdownPatience = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(100);
    private static readonly GrainType HandoverType = GrainType.Create(HandoverGrain.TypeName);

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

    /// <summary>Runs in the stopping silo, while it is still active.</summary>
    public async Task AnnounceAsync(CancellationToken cancellationToken)
    {
        if (!OrleansTransactions.Request.Exists || cancellationToken.IsCancellationRequested)
        {
            return;
        }

        // Silos of release 0.4.0 lack the grain.
        var told = Task.WhenAll(services.GetRequiredService<IClusterManifestProvider>().Current.Silos
            .Where(one => !one.Key.Equals(details.SiloAddress) && one.Value.Grains.ContainsKey(HandoverType))
            .Select(one => TellAsync(one.Key)));
        var beganAt = silo.Time.GetTimestamp();
        while (!told.IsCompleted && silo.Time.GetElapsedTime(beganAt) < Patience && !cancellationToken.IsCancellationRequested)
        {
            await told.WaitAsync(PollPause, silo.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs in the other silos.</summary>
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

    private async Task TellAsync(SiloAddress other)
    {
        try
        {
            // Only a new grain is sure to follow the hint.
            var grain = GrainId.Create(HandoverType, GrainIdKeyExtensions.CreateGuidKey(silo.NewId()));
            RequestContext.Set(IPlacementDirector.PlacementHintKey, other);
            await services.GetRequiredService<IGrainFactory>().GetGrain<IHandoverGrain>(grain).PrepareAsync(details.SiloAddress);
        }
        catch (Exception exception)
        {
            LogNotTold(logger, other, exception.Message);
        }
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

    [LoggerMessage(6368, LogLevel.Information, "Could not tell silo {Silo} about this shutdown. Its transactions may abort: {Reason}")]
    private static partial void LogNotTold(ILogger logger, SiloAddress silo, string reason);
}
