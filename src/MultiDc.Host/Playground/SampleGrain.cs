using MultiDc.OrleansProviders;

namespace MultiDc.Host.Playground;

internal interface ISampleGrain : IGrainWithStringKey
{
    Task IncrementAsync();
}

/// <summary>The playground's global grain, which counts its calls.</summary>
[GlobalGrain]
[GrainType("counter")]
internal sealed class SampleGrain([PersistentState("count")] IPersistentState<long> count) : Grain, ISampleGrain
{
    public Task IncrementAsync()
    {
        count.State++;
        return count.WriteStateAsync();
    }
}
