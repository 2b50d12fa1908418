using MultiDc.OrleansProviders;
using Orleans.Concurrency;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Carries the attributes of the model grain's methods. Nobody calls them.</summary>
internal interface IModelMethods
{
    Task ChangeAsync() => throw new NotSupportedException();

    [ReadOnly]
    Task ReadAsync() => throw new NotSupportedException();

    [ReadOnly, CachedRead]
    Task<string> CachedReadAsync() => throw new NotSupportedException();
}
