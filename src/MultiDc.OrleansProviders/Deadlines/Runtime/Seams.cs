using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

// The parts that need Orleans. The simulation (tests/MultiDc.Simulation/Deadlines) replaces them, and runs the rest.

/// <summary>The silo that scans.</summary>
internal interface IDeadlineSilo
{
    ApplicationView View { get; }

    /// <inheritdoc cref="ApplicationWatch.EndedHolds"/>
    int EndedHolds { get; }

    /// <summary>The ID of its lease. Null while it has none.</summary>
    string? Lease { get; }

    /// <summary>Calls <see cref="GrainDeadlines.RunAsync"/> wherever the grain runs.</summary>
    Task<bool> CallAsync(StoredDeadline deadline);
}

/// <summary>The activation of a global grain.</summary>
internal interface IDeadlineOwner
{
    GrainId Grain { get; }

    /// <summary>The revision of its claim.</summary>
    ulong Claim { get; }

    /// <summary>False once another activation may exist.</summary>
    bool IsValid { get; }

    Task HandleAsync(DueDeadline deadline);

    void Deactivate();
}
