using System.Text.Json.Serialization;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>A silo with a lease. It is stored as the holder of a lock.</summary>
/// <param name="Id">The lease's id, which is never used again.</param>
/// <param name="Cluster">Orleans' ClusterId.</param>
/// <param name="Address">Orleans' address of the silo.</param>
/// <param name="Relay">Where its relay listens.</param>
/// <param name="Certificate">The SHA-256 of its relay's certificate.</param>
internal sealed record SiloRecord(string Id, string Cluster, string Address, string Relay, string Certificate);

/// <summary>What a silo reports.</summary>
/// <param name="Seen">The revision of the settings that it has carried out.</param>
/// <param name="Grains">How many global grains it has.</param>
/// <param name="Objection">Why the switch in these settings must not happen.</param>
internal sealed record SiloReport(ulong Seen, int Grains, string? Objection)
{
    /// <summary>Null in a report that release 0.4.0 stored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SiloClasses? Classes { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Warnings { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SwitchProgress? Switch { get; init; }

    /// <summary>Null for a silo that does not monitor its links.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LinkReport? Links { get; init; }

    /// <summary>Null in a report that release 0.5.0 or earlier stored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SiloPlace? Place { get; init; }

    /// <summary>The ids of the holds whose grains it has deactivated. Null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Holds { get; init; }
}

/// <summary>Where a silo runs, for operators. It repeats the cluster, because a report outlives the silo's lease.</summary>
internal sealed record SiloPlace(string Cluster, string Datacenter);

/// <summary>The application's grain types that are deployed to a silo.</summary>
/// <param name="Global">The global types.</param>
/// <param name="Cluster">The other types.</param>
/// <param name="Skipped">Written empty and never used. Silos of 0.6.0 require the member.</param>
/// <param name="Versions">The grain interfaces whose version is not zero.</param>
internal sealed record SiloClasses(string[] Global, string[] Cluster, string[] Skipped, IReadOnlyDictionary<string, ushort> Versions)
{
    /// <summary>The names of the silo's MultiDc stream providers. Null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Streams { get; init; }

    /// <summary>The global types that handle deadlines. Null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Deadlines { get; init; }

    /// <summary>
    /// The keyspaces of its states and reminders, each with the types that are stored there and are not global. Null for a silo of release
    /// 0.6.0, which obeys no <see cref="RestoreHold"/>.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string[]>? Keyspaces { get; init; }
}

/// <summary>A version of a grain class that subscribes to streams with an attribute. The record outlives the class's silos.</summary>
/// <param name="Type">The grain type.</param>
/// <param name="Bindings">Orleans' properties for each attribute, such as the pattern of its namespaces.</param>
internal sealed record ImplicitConsumer(string Type, SortedDictionary<string, string>[] Bindings);

/// <summary>How far a silo has come in a switch.</summary>
/// <param name="Revision">The revision of the settings that ordered the switch.</param>
/// <param name="Round">The number of rounds of deactivations that the silo has completed.</param>
/// <param name="LastBusyRound">The last round in which it had any activation.</param>
internal sealed record SwitchProgress(ulong Revision, int Round, int LastBusyRound);

/// <summary>Names the activation that owns a grain. It is void once that silo's lease is gone.</summary>
internal sealed record Claim(string Silo, Guid Activation)
{
    /// <summary>The cluster for which a grain without an owner is reserved.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Successor { get; init; }

    /// <summary>True if the grain is reserved for the cluster of its callers, where it must then stay for a while.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FollowsCallers { get; init; }

    /// <summary>No lease has this id, so the claim is void.</summary>
    public static Claim ReservedFor(string cluster) => new("none", Guid.Empty) { Successor = cluster };
}

/// <summary>What operators and silos have ordered. Without this record, all is on.</summary>
/// <param name="Off">
/// The grain types that still have an activation in each cluster, or <see cref="AllTypes"/>. If the silos have turned types off, those come
/// first, followed by <see cref="UntilAgreed"/>.
/// </param>
/// <param name="Next">During a switch: what <paramref name="Off"/> becomes when all silos have confirmed.</param>
/// <param name="Drained">The clusters that own no grains.</param>
/// <param name="Objection">Why the last switch was given up.</param>
internal sealed record GlobalSettings(string[] Off, string[]? Next, string[] Drained, string? Objection)
{
    public const string AllTypes = "*";

    /// <summary>It is an entry of the list, because a silo of 0.6.0 would drop another member when it ends a switch.</summary>
    public const string UntilAgreed = "(until all silos agree)";

    public static GlobalSettings Default { get; } = new([], null, [], null);

    /// <summary>The types that the silos have turned off, and will turn on again.</summary>
    [JsonIgnore]
    public string[] OffUntilAgreed => Off[..Math.Max(0, Array.IndexOf(Off, UntilAgreed))];

    /// <summary>The types that only an operator turns on again.</summary>
    [JsonIgnore]
    public string[] OffByOperator => Off[(Array.IndexOf(Off, UntilAgreed) + 1)..];

    /// <summary>True during a switch that turns any type on.</summary>
    [JsonIgnore]
    public bool IsTurningOn => Next is not (null or [AllTypes]) && Off.Except([.. Next, UntilAgreed]).Any();

    public static string[] ListOff(string[] untilAgreed, string[] byOperator) =>
        untilAgreed is [] ? byOperator : [.. untilAgreed, UntilAgreed, .. byOperator];

    public bool IsOffByOperator(string type) => Off is [AllTypes] || OffByOperator.Contains(type);

    public bool IsOff(GrainType type) => Covers(Off, type);

    public bool WillBeOff(GrainType type) => Covers(Next ?? Off, type);

    public bool IsSwitching(GrainType type) => Next is not null && IsOff(type) != WillBeOff(type);

    public string DescribeMode() => Next is not null ? "switching" : Off switch
    {
        [] => "on",
        [AllTypes] => "off",
        _ => $"on, except {string.Join(", ", Off.Except([UntilAgreed]))}",
    };

    private static bool Covers(string[] types, GrainType type) =>
        types.Length > 0 && type != StreamGrains.Type && (types is [AllTypes] || types.Contains(GlobalTypes.NameOf(type)));
}
