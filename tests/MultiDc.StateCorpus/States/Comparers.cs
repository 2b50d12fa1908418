using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace MultiDc.StateCorpus.States.Generated;

[GenerateSerializer]
public sealed class NamesInHashSet
{
    [Id(0)] public HashSet<string> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInGetOnlySet
{
    [Id(0)] public HashSet<string> Names { get; } = new(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInSortedSet
{
    [Id(0)] public SortedSet<string> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInDictionary
{
    [Id(0)] public Dictionary<string, int> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInInterface
{
    [Id(0)] public IDictionary<string, int> Names { get; set; } = new SortedList<string, int>(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInConcurrentDictionary
{
    [Id(0)] public ConcurrentDictionary<string, int> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInImmutableHashSet
{
    [Id(0)] public ImmutableHashSet<string> Names { get; set; } = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInImmutableSortedSet
{
    [Id(0)] public ImmutableSortedSet<string> Names { get; set; } = ImmutableSortedSet.Create<string>(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInImmutableDictionary
{
    [Id(0)] public ImmutableDictionary<string, int> Names { get; set; } =
        ImmutableDictionary.Create<string, int>(StringComparer.OrdinalIgnoreCase);
}

[GenerateSerializer]
public sealed class NamesInCustomSet
{
    [Id(0)] public HashSet<string> Names { get; set; } = new(new SameLength());
}

[GenerateSerializer]
public sealed class Ranking
{
    [Id(0)] public SortedSet<int> Scores { get; set; } = new(Comparer<int>.Create(static (a, b) => b.CompareTo(a)));
}

public sealed class SameLength : IEqualityComparer<string>
{
    public bool Equals(string? x, string? y) => x?.Length == y?.Length;

    public int GetHashCode(string obj) => obj.Length;
}
