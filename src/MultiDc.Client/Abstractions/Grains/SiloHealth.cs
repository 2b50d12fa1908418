namespace MultiDc.Grains;

/// <summary>
/// What a silo knows about slow silos. It is part of each replica's status, so it also reaches clients that use a single gateway.
/// </summary>
/// <param name="Verdicts">The verdicts on this silo and on those that it pings.</param>
/// <param name="RefusesLeaders">True if this silo accepts no leaders, because it is degraded or recovering.</param>
/// <param name="IsStoreHung">True if this silo's store has been busy for <see cref="HangTime"/> without finishing anything.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloHealth")]
internal sealed record SiloHealth(
    [property: Id(0)] Degradation[] Verdicts, [property: Id(1)] bool RefusesLeaders, [property: Id(2)] bool IsStoreHung)
{
    public const string HungStore = "the silo's store has not responded for at least 10 s";

    public static readonly TimeSpan HangTime = TimeSpan.FromSeconds(10);

    public static readonly TimeSpan LeastSlowFlush = TimeSpan.FromMilliseconds(250);

    /// <summary>How long this silo's flushes take, if that is at least <see cref="LeastSlowFlush"/>. Otherwise null.</summary>
    [Id(3)]
    public TimeSpan? SlowFlush { get; init; }

    /// <summary>The links of this silo that would not survive a restart. Null if there are none.</summary>
    [Id(4)]
    public LinkProblem[]? LinkProblems { get; init; }

    /// <summary>Why this silo refuses other running silos, see <see cref="SiloProtocol"/>. Null if it refuses none.</summary>
    [Id(5)]
    public string[]? RefusedSilos { get; init; }
}
