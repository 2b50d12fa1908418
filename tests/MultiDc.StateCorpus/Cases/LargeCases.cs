using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.StateCorpus.States.Generated;
using MultiDc.StateCorpus.States.Plain;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Collections in two sizes, which show whether the cost of a write is linear.</summary>
internal static class LargeCases
{
    public const int Growth = 5;

    public static void AddTo(Corpus corpus)
    {
        Sizes(corpus, "bag-of-times", 5000, ids => new ConcurrentBag<DateTimeOffset>(ids.Select(i => DateTimeOffset.UnixEpoch.AddDays(i))));
        Sizes(corpus, "bag-of-lists", 500, ids => new ConcurrentBag<List<int>>(ids.Select(i => new List<int> { 0, i })));
        Sizes(corpus, "set-of-objects", 500, ids => ids.Select(i => Box.Of(Box.Of(Box.Of(i)))).ToImmutableHashSet());
        Sizes(corpus, "dictionary", 500, ids => ids.ToImmutableDictionary(i => $"k{i}", i => (object)i));
        Sizes(corpus, "linked-list", 500, ids => new LinkedList<int>(ids));
        Sizes(corpus, "cleared-members", 500, ids => ids.Select(_ => new Preferences { Limit = 0, Tags = [] }).ToList());
        Sizes(corpus, "memories", 500, ids => ids.Select(i => new ReadOnlyMemory<byte>([(byte)i])).ToList());
        Sizes(corpus, "shared-index", 500, ids => new[] { new League([.. ids.Select(i => new Player { Rank = i })]) });
        Sizes(corpus, "setters", 500, ids => ids.Select(_ => new Contact { IsActive = false }).ToList());
    }

    private static void Sizes<T>(Corpus corpus, string name, int count, Func<IEnumerable<int>, T> create)
        where T : System.Collections.IEnumerable
    {
        var smaller = Add(count / Growth);
        Add(count).SmallerCase = smaller.Name;

        Case Add(int size)
        {
            var added = corpus.Member($"large/{name}/{size}", () => create(Enumerable.Range(0, size)), v => $"{v.Cast<object>().Count()}");
            added.IsLarge = true;
            return added;
        }
    }
}
