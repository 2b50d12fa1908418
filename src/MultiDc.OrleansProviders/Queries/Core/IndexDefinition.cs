using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Fingerprints;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>An index, with everything that its writers, builders and queries need to know.</summary>
/// <param name="Keys">Its keys.</param>
/// <param name="States">The state that it covers.</param>
/// <param name="Select">The application's selector, which may throw.</param>
internal sealed record IndexDefinition(IndexKeys Keys, StateClass States, Func<object, IndexValue?> Select)
{
    public TrackedIndex Tracked { get; } = Keys.Tracking(States.Type, States.Name);

    /// <summary>The name and the version, as the application has declared them.</summary>
    public string Name => IndexIds.DeclaredOf(Keys.Id);

    /// <summary>True if reading a state may use a clock, a counter or a random number, as an initial value can.</summary>
    public bool MayVary { get; init; }

    public SelectedTimes? Times { get; init; }

    /// <summary>False if two reads of one stored state show that no entry can stand for it. The selector may throw.</summary>
    public bool AreAlike(object one, object other) =>
        IndexValue.AreEqual(Select(one), Select(other)) && Times?.AreEqual(one, other) != false;

    /// <summary>The entry that a grain with this state must have. Null if the state is absent, or its value is null.</summary>
    public string? EntryOf(object? state, string tag) => state is not null && Select(state) is { } value ? Keys.Entry(value, tag) : null;

    /// <summary>The grain's tag in an entry or a mark. Null if the key is not of a grain of this class.</summary>
    public string? TagOf(ReadOnlySpan<byte> key) => IndexKeys.TagOf(key) is { } tag && States.Has(tag) ? tag : null;

    /// <summary>A batch that declares that it keeps the index correct.</summary>
    public BatchOperation Maintain(IEnumerable<Compare> conditions, IEnumerable<WriteOperation> steps) =>
        BatchOperation.Of(conditions, steps) with { Maintains = [Tracked] };
}
