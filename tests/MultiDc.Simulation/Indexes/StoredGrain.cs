using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Simulation.Indexes;

/// <summary>A state that a grain has had.</summary>
/// <param name="Moment">The value of <see cref="IndexLedger.Moment"/> when it became current.</param>
/// <param name="Revision">Zero if it is absent.</param>
/// <param name="Order">Null if it is absent or unreadable.</param>
internal sealed record GrainVersion(int Moment, ulong Revision, Order? Order)
{
    public bool IsUnreadable => Revision != 0 && Order is null;

    public override string ToString() => IsUnreadable ? "unreadable" : Order?.ToString() ?? "absent";
}

/// <summary>The keys and the history of one grain.</summary>
internal sealed class StoredGrain(string id)
{
    public const string Type = "order";
    public const string StatesPrefix = "shop/state/";
    public const int OrderedBytes = 100;

    public string Tag { get; } = ApplicationKeys.TagOf(GrainId.Create(Type, id));

    public string StateKey => field ??= $"{StatesPrefix}{Tag}/state";

    /// <summary>Another state of the grain, which has no index.</summary>
    public string NotesKey => $"{StatesPrefix}{Tag}/notes";

    public List<GrainVersion> History { get; } = [new(0, 0, null)];

    public GrainVersion Current => History[^1];

    /// <summary>The states that were current at some time since a moment.</summary>
    public List<GrainVersion> VersionsSince(int moment) => History[History.FindLastIndex(version => version.Moment <= moment)..];

    public override string ToString() => Tag;
}
