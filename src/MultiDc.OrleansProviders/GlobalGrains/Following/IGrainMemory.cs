namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>When the grains of a class follow their callers.</summary>
internal enum FollowPolicy
{
    Never,
    IfNothingIsLost,
    Always,
}

/// <summary>Tells what an activation would lose by a move. The simulation replaces <see cref="GrainMemory"/>.</summary>
internal interface IGrainMemory
{
    FollowPolicy PolicyOf(Type grainClass);

    /// <summary>Runs a function on the activation's scheduler, so that no grain code runs and no call begins meanwhile.</summary>
    Task<T> RunInTurnAsync<T>(IGrainContext grain, Func<T> function);

    /// <summary>Describes what it has only in memory, apart from its states. Null if there is nothing. Call it in a turn.</summary>
    string? FindLoss(IGrainContext grain);

    /// <summary>Reads its states from their storages. Call the result in a turn, to learn whether it has exactly those in memory.</summary>
    Task<Func<bool>> ReadStatesAsync(IGrainContext grain);
}
