using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Following;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What a model grain would lose by a move.</summary>
internal sealed class ModelMemory(GrainWorld world, ModelSilo silo) : IGrainMemory
{
    public FollowPolicy PolicyOf(Type grainClass) => world.Plan switch
    {
        { MovesWithoutLoss: true } => FollowPolicy.IfNothingIsLost,
        { FollowsCallers: true } => FollowPolicy.Always,
        _ => FollowPolicy.Never,
    };

    public async Task<T> RunInTurnAsync<T>(IGrainContext grain, Func<T> function)
    {
        await silo.Clock.SleepAsync(0, 3);
        return function();
    }

    public string? FindLoss(IGrainContext grain) => ((ModelActivation)grain).Grain.HasTimer ? "it has a timer" : null;

    public async Task<Func<bool>> ReadStatesAsync(IGrainContext grain)
    {
        var instance = ((ModelActivation)grain).Grain;
        var entry = await silo.Get<ProviderConnection>().Keyspace.GetEntryAsync(instance.Key);
        return () => instance.State == (entry?.ValueText() ?? "") && !instance.HasUnsavedChanges;
    }
}
