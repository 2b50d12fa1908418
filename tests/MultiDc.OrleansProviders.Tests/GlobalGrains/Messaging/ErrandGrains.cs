using Orleans.Concurrency;
using Orleans.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Messaging;

/// <summary>The methods that run note "began", "cancelled" and "ended" under the grain's key, and carry on until its gate opens.</summary>
public interface IErrandGrain : IGrainWithStringKey
{
    Task WakeAsync();

    Task<string> RunAsync(CancellationToken cancellationToken);

    [ResponseTimeout("00:00:03")]
    Task<string> RunInHasteAsync(CancellationToken cancellationToken);

    [OneWay, ResponseTimeout("00:00:03")]
    Task RunOneWayAsync(CancellationToken cancellationToken);
}

[GrainType("errand"), PreferLocalPlacement]
public class ErrandGrain(Notes notes) : Grain, IErrandGrain
{
    public Task WakeAsync() => Task.CompletedTask;

    public async Task<string> RunAsync(CancellationToken cancellationToken)
    {
        var key = this.GetPrimaryKeyString();
        await using var registration = cancellationToken.Register(() => notes.Add(key, "cancelled"));
        notes.Add(key, "began");
        await notes.GateOf(key).Task;
        notes.Add(key, "ended");
        return "stored";
    }

    public Task<string> RunInHasteAsync(CancellationToken cancellationToken) => RunAsync(cancellationToken);

    public Task RunOneWayAsync(CancellationToken cancellationToken) => RunAsync(cancellationToken);
}

[GrainType("errand.local"), ClusterGrain, PreferLocalPlacement]
public sealed class LocalErrandGrain(Notes notes) : ErrandGrain(notes);
