using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>What one leader asks in a probe.</summary>
/// <param name="Leader">The leader.</param>
/// <param name="Follower">The follower.</param>
/// <param name="Stamp">The stamp that the follower should have. Only this is sent.</param>
internal readonly record struct ProbeQuestion(ReplicaAddress Leader, ReplicaAddress Follower, ReplicaStamp Stamp);

/// <summary>Carries probes to other silos.</summary>
internal interface IProbeCalls
{
    /// <summary>Sends one probe now, and ends within a time limit.</summary>
    /// <param name="via">Any replica of the silo.</param>
    /// <param name="questions">The questions. There may be none.</param>
    /// <returns>For each question, whether the silo that answers has a replica with that stamp.</returns>
    /// <exception cref="Exception">There is no answer.</exception>
    Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions);
}
