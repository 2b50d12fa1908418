using System.Collections.Frozen;
using System.Collections.Immutable;
using MultiDc.StateCorpus.States.Generated;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Collections whose lookups or order depend on a comparer.</summary>
internal static class ComparerCases
{
    private static readonly StringComparer IgnoreCase = StringComparer.OrdinalIgnoreCase;

    public static void AddTo(Corpus corpus)
    {
        AddInitialized(corpus);
        AddAssigned(corpus);
    }

    private static void AddInitialized(Corpus corpus)
    {
        corpus.Add(
            "comparer/initializer/HashSet",
            () => new NamesInHashSet().After(v => v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add(
            "comparer/initializer/get-only",
            () => new NamesInGetOnlySet().After(v => v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add(
            "comparer/initializer/SortedSet",
            () => new NamesInSortedSet().After(v => v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add(
            "comparer/initializer/Dictionary",
            () => new NamesInDictionary().After(v => v.Names["Ada"] = 1),
            v => $"{AnyOrder(v.Names)} | {v.Names.ContainsKey("ADA")}");
        corpus.Add(
            "comparer/initializer/interface",
            () => new NamesInInterface().After(v => v.Names["Ada"] = 1),
            v => $"{AnyOrder(v.Names)} | {v.Names.ContainsKey("ADA")}");
        corpus.Add(
            "comparer/initializer/ConcurrentDictionary",
            () => new NamesInConcurrentDictionary().After(v => v.Names["Ada"] = 1),
            v => $"{AnyOrder(v.Names)} | {v.Names.ContainsKey("ADA")}");
        corpus.Add(
            "comparer/initializer/ImmutableHashSet",
            () => new NamesInImmutableHashSet().After(v => v.Names = v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add(
            "comparer/initializer/ImmutableSortedSet",
            () => new NamesInImmutableSortedSet().After(v => v.Names = v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add(
            "comparer/initializer/ImmutableDictionary",
            () => new NamesInImmutableDictionary().After(v => v.Names = v.Names.Add("Ada", 1)),
            v => $"{AnyOrder(v.Names)} | {v.Names.ContainsKey("ADA")}");
        corpus.Add(
            "comparer/initializer/custom",
            () => new NamesInCustomSet().After(v => v.Names.Add("Ada")),
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
        corpus.Add("comparer/initializer/descending", () => new Ranking { Scores = { 1, 3, 2 } }, v => InOrder(v.Scores));
        corpus.Add("comparer/initializer/empty", () => new NamesInImmutableHashSet(), v => Print(v.Names.Add("Ada").Contains("ADA")));
        corpus.Add(
            "comparer/replaced/both-cases",
            () => new NamesInHashSet { Names = ["Ada", "ADA"] },
            v => AnyOrder(v.Names),
            refusable: "Names");
        corpus.Add("comparer/replaced/listed", () => new NamesInHashSet { Names = ["Ada"] }, v => AnyOrder(v.Names));
        corpus.Add(
            "comparer/replaced/lookup",
            () => new NamesInImmutableHashSet { Names = ["Ada"] },
            v => $"{AnyOrder(v.Names)} | {v.Names.Contains("ADA")}");
    }

    private static void AddAssigned(Corpus corpus)
    {
        Assigned(corpus, "HashSet", () => new HashSet<string>(IgnoreCase) { "Ada" }, v => v.Contains("ADA"));
        Assigned(corpus, "Dictionary", () => new Dictionary<string, int>(IgnoreCase) { ["Ada"] = 1 }, v => v.ContainsKey("ADA"));
        Assigned(corpus, "SortedSet", () => new SortedSet<string>(IgnoreCase) { "Ada" }, v => v.Contains("ADA"));
        Assigned(corpus, "ImmutableHashSet", () => ImmutableHashSet.Create(IgnoreCase, "Ada"), v => v.Contains("ADA"));
        Assigned(corpus, "FrozenSet", () => FrozenSet.Create(IgnoreCase, "Ada"), v => v.Contains("ADA"));
        Assigned(corpus, "ordinal", () => new HashSet<string>(StringComparer.Ordinal) { "Ada" }, v => v.Contains("ADA"));
        corpus.Member("comparer/assigned/custom-listed", () => new HashSet<string>(new SameLength()) { "Ada" }, AnyOrder)
            .MarkUnstorable(Corpus.Payload);
        corpus.Root(
            "comparer/assigned/HashSet",
            () => new HashSet<string>(IgnoreCase) { "Ada" },
            v => Print(v.Contains("ADA")), refusable: true);
    }

    // An application that only lists the items worked in earlier releases. One that looks them up needs the comparer.
    private static void Assigned<T>(Corpus corpus, string name, Func<T> create, Func<T, bool> lookUp)
        where T : System.Collections.IEnumerable
    {
        corpus.Member($"comparer/assigned/{name}-listed", create, v => AnyOrder(v), refusable: true);
        corpus.Member($"comparer/assigned/{name}-lookup", create, v => Print(lookUp(v)), refusable: true);
    }
}
