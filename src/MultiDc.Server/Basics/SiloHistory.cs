using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>What a note of history is about. A silo leaves out the kinds that it does not know.</summary>
internal enum NoteKind
{
    /// <summary>Any change, in words.</summary>
    Remark = 0,

    /// <summary>The silo has started.</summary>
    Start = 1,

    /// <summary>The silo's own process has stood still.</summary>
    Stall = 2,

    /// <summary>The silo has not heard a datacenter or another silo. The note begins when it last did.</summary>
    Silence = 3,

    /// <summary>Replicas of the silo were elected, one soon after the other. The note names the datacenter that led before.</summary>
    Elections = 4,

    /// <summary>The replicas of a datacenter or silo that was silent have caught up.</summary>
    CaughtUp = 5,

    /// <summary>The silo's console has seen that shards were down.</summary>
    ShardsDown = 6,
}

/// <summary>A datacenter, or one silo of it.</summary>
internal readonly record struct HistoryParty(string Datacenter, string? Silo = null)
{
    public override string ToString() => Silo is null ? $"datacenter {Datacenter}" : $"silo {Silo} of {Datacenter}";
}

/// <summary>Something that a silo has seen. Times are Unix milliseconds by its clock.</summary>
/// <param name="Kind">What.</param>
/// <param name="FromMs">When it began.</param>
/// <param name="ToMs">When it ended. Null while it lasts.</param>
/// <param name="Datacenter">Whom it is about.</param>
/// <param name="Silo">The silo there. Null: all.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.HistoryNote")]
internal sealed record HistoryNote(
    [property: Id(0)] NoteKind Kind, [property: Id(1)] long FromMs, [property: Id(2)] long? ToMs, [property: Id(3)] string? Datacenter,
    [property: Id(4)] string? Silo = null)
{
    /// <summary>A stall of this length is an incident, even if nobody has missed the silo.</summary>
    public const long LongStallMs = 5000;

    /// <summary>Tells it from the other notes of its process.</summary>
    [Id(5)]
    public long Number { get; init; }

    /// <summary>Grows with each change of any note of its process.</summary>
    [Id(6)]
    public long Version { get; init; }

    /// <summary>The change, or the last error of a silence.</summary>
    [Id(7)]
    public string? Text { get; init; }

    /// <summary>The number of shards that were elected, or down. One that is not in <see cref="ShardHashes"/> may count twice.</summary>
    [Id(8)]
    public int Count { get; init; }

    /// <summary>When the first of the elected leaders had committed an entry.</summary>
    [Id(9)]
    public long? FirstCommitMs { get; init; }

    /// <summary>True if a silence has ended because nobody waits for the silent one any more.</summary>
    [Id(10)]
    public bool HasLeft { get; init; }

    /// <summary>The first shards that were elected.</summary>
    [Id(11)]
    public uint[]? ShardHashes { get; init; }

    /// <summary>The number of all shards during a downtime.</summary>
    [Id(12)]
    public int AllShards { get; init; }

    public HistoryParty Party => new(Datacenter ?? "", Silo);

    public bool IsOutage => Kind is NoteKind.Silence or NoteKind.ShardsDown || (Kind == NoteKind.Stall && ToMs - FromMs >= LongStallMs);
}

/// <summary>The requests of one step of time.</summary>
/// <param name="AtMs">Its start, a multiple of <see cref="LengthMs"/>.</param>
/// <param name="Reads">The answered reads, by <see cref="DurationBuckets"/>. Empty: none.</param>
/// <param name="Writes">The same for writes.</param>
/// <param name="Errors">The requests that were not served.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.FigureStep")]
internal sealed record FigureStep(
    [property: Id(0)] long AtMs, [property: Id(1)] ImmutableArray<long> Reads, [property: Id(2)] ImmutableArray<long> Writes,
    [property: Id(3)] long Errors)
{
    public const long LengthMs = 5000;

    /// <summary>An hour.</summary>
    public const int Kept = 720;

    public static long StartOf(long ms) => ms - (ms % LengthMs);

    public FigureStep Plus(FigureStep other) => new(AtMs, Add(Reads, other.Reads, 1), Add(Writes, other.Writes, 1), Errors + other.Errors);

    public FigureStep Minus(FigureStep other) =>
        new(AtMs, Add(Reads, other.Reads, -1), Add(Writes, other.Writes, -1), Errors - other.Errors);

    // A silo of another version may count by other bounds.
    private static ImmutableArray<long> Add(ImmutableArray<long> left, ImmutableArray<long> right, int sign) =>
        right.Length != DurationBuckets.Seconds.Length + 1 ? left
        : right.Select((count, i) => left.ElementAtOrDefault(i) + (sign * count)).ToImmutableArray() is var sum && sum.Any(IsSome) ? sum
        : [];

    private static bool IsSome(long count) => count != 0;
}

/// <summary>How much of a process's history somebody has.</summary>
/// <param name="Process">The process.</param>
/// <param name="Version">See <see cref="HistoryNote.Version"/>.</param>
/// <param name="StepMs">The start of the last step.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.HistoryMark")]
internal readonly record struct HistoryMark([property: Id(0)] Guid Process, [property: Id(1)] long Version, [property: Id(2)] long StepMs);

/// <summary>What a silo has recorded after a mark.</summary>
/// <param name="Silo">Its name.</param>
/// <param name="Mark">The mark after this answer.</param>
/// <param name="Notes">The notes that are new or have changed.</param>
/// <param name="Steps">The next steps that have ended.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloHistory")]
internal sealed record SiloHistory(
    [property: Id(0)] string Silo, [property: Id(1)] HistoryMark Mark, [property: Id(2)] ImmutableArray<HistoryNote> Notes,
    [property: Id(3)] ImmutableArray<FigureStep> Steps);

/// <summary>What the silos of a datacenter have recorded.</summary>
/// <param name="Silos">Those that answer.</param>
/// <param name="Unasked">Those that were not asked. Only release 0.6.0 names any, and it requires the field.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.DatacenterHistory")]
internal sealed record DatacenterHistory(
    [property: Id(0)] ImmutableArray<SiloHistory> Silos, [property: Id(1)] ImmutableArray<string> Unasked);
