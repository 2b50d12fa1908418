using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>One state of all grains of a class.</summary>
/// <param name="Application">The keys of its application.</param>
/// <param name="Type">The grain type.</param>
/// <param name="Name">The name of the state.</param>
/// <param name="Deserialize">Turns stored content into the state that a grain would get.</param>
internal sealed record StateClass(ApplicationKeys Application, GrainType Type, string Name, Func<ReadOnlyMemory<byte>, object> Deserialize)
{
    private readonly string suffix = ApplicationKeys.SuffixOfState(Name);

    public string Prefix { get; } = Application.StatesOf(Type);

    /// <summary>True if the class has further states. A scan of values would transfer those too.</summary>
    public bool HasSiblings { get; init; }

    public string KeyOf(string tag) => $"{Application.AllStates}{tag[..^1]}{suffix}";

    /// <summary>The grain's tag, if a key under <see cref="Prefix"/> is this state. Otherwise null.</summary>
    public string? TagOf(KeyValueEntry entry) =>
        StateKey.Parse(Application, entry.Key.Span) is { } key && key.Suffix == suffix ? key.Tag : null;

    /// <summary>False for a grain of another class.</summary>
    public bool Has(string tag) => KeyOf(tag).StartsWith(Prefix, StringComparison.Ordinal);
}
