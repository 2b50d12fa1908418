using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Concurrency;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>The address at which a stopping silo reaches another silo of its cluster.</summary>
[Alias("MultiDc.IHandoverGrain"), GrainInterfaceType("multidc.handover")]
internal interface IHandoverGrain : IGrainWithGuidKey
{
    [Alias("PauseTransactions")]
    Task PauseTransactionsAsync(SiloAddress stopping);

    [Alias("FinishCalls")]
    Task FinishCallsAsync(SiloAddress stopping);
}

/// <inheritdoc/>
[GrainType(TypeName), StatelessWorker(1)]
internal sealed class HandoverGrain : Grain, IHandoverGrain
{
    public const string TypeName = "multidc.handover";

    public Task PauseTransactionsAsync(SiloAddress stopping) =>
        ServiceProvider.GetService<DirectoryHandover>()?.PauseAsync(stopping) ?? Task.CompletedTask;

    public Task FinishCallsAsync(SiloAddress stopping) =>
        ServiceProvider.GetService<SiloPeers>()?.FinishCallsAsync(stopping) ?? Task.CompletedTask;
}

/// <summary>Lets a stopping silo wait a limited time for work that its shutdown would break in the other silos of its cluster.</summary>
internal sealed partial class SiloPeers(IServiceProvider services, LocalSilo silo, ILocalSiloDetails details, ILogger<SiloPeers> logger)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(50);
    private static readonly GrainType HandoverType = GrainType.Create(HandoverGrain.TypeName);

    /// <summary>Runs while this silo is still active. See <see cref="DirectoryHandover"/>.</summary>
    public Task PauseTransactionsAsync(CancellationToken cancellationToken) => OrleansTransactions.Request.Exists
        ? AskAllAsync(peer => peer.PauseTransactionsAsync(details.SiloAddress), cancellationToken)
        : Task.CompletedTask;

    /// <summary>When a silo is dead, Orleans fails all calls that were sent to it, including those that it has forwarded.</summary>
    public Task WaitForForwardedCallsAsync(CancellationToken cancellationToken) =>
        AskAllAsync(peer => peer.FinishCallsAsync(details.SiloAddress), cancellationToken);

    /// <summary>Runs in the other silos.</summary>
    public Task FinishCallsAsync(SiloAddress stopping) =>
        WaitUntilAsync(() => !OrleansRuntime.HasCallsTo(services, stopping), CancellationToken.None);

    private Task AskAllAsync(Func<IHandoverGrain, Task> request, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.CompletedTask;
        }

        // A silo that does not use MultiDc's providers lacks the grain.
        var asked = Task.WhenAll(services.GetRequiredService<IClusterManifestProvider>().Current.Silos
            .Where(one => !one.Key.Equals(details.SiloAddress) && one.Value.Grains.ContainsKey(HandoverType))
            .Select(one => AskAsync(one.Key, request)));
        return WaitUntilAsync(() => asked.IsCompleted, cancellationToken);
    }

    private async Task AskAsync(SiloAddress other, Func<IHandoverGrain, Task> request)
    {
        try
        {
            // Only a new grain is sure to follow the hint.
            var grain = GrainId.Create(HandoverType, GrainIdKeyExtensions.CreateGuidKey(silo.NewId()));
            RequestContext.Set(IPlacementDirector.PlacementHintKey, other);
            await request(services.GetRequiredService<IGrainFactory>().GetGrain<IHandoverGrain>(grain));
        }
        catch (Exception exception)
        {
            LogNotTold(logger, other, exception.Message);
        }
    }

    private async Task WaitUntilAsync(Func<bool> isDone, CancellationToken cancellationToken)
    {
        var beganAt = silo.Time.GetTimestamp();
        while (!isDone() && silo.Time.GetElapsedTime(beganAt) < Patience && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollPause, silo.Time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    [LoggerMessage(6368, LogLevel.Information, "Could not tell silo {Silo} about this shutdown. Some of its calls may fail: {Reason}")]
    private static partial void LogNotTold(ILogger logger, SiloAddress silo, string reason);
}
