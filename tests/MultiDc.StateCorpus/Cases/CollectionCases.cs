using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Collections.Specialized;

namespace MultiDc.StateCorpus.Cases;

/// <summary>The collections of the base library.</summary>
internal static class CollectionCases
{
    private static int[] Numbers => [3, 0, 2];

    private static Dictionary<string, int> Stock => new() { ["tea"] = 2, ["Milk"] = 0 };

    public static void AddTo(Corpus corpus)
    {
        AddArrays(corpus);
        AddMutable(corpus);
        AddReadOnly(corpus);
        AddInterfaces(corpus);
        AddUntyped(corpus);
    }

    private static void AddArrays(Corpus corpus)
    {
        corpus.Everywhere("collection/array", () => Numbers, InOrder);
        corpus.Everywhere("collection/bytes", () => new byte[] { 1, 2 }, InOrder);
        corpus.Member("collection/empty", () => new List<string>(), InOrder);
        corpus.Member("collection/nulls", () => new[] { null, "" }, InOrder);
        corpus.Member("collection/jagged", () => new[] { Numbers, [], null }, v => InOrder(v.Select(InOrder)));
        corpus.Everywhere("collection/rectangular", () => new[,] { { 1, 2, 3 }, { 4, 5, 6 } }, v => $"{v.GetLength(0)} | {InOrder(v)}");
        corpus.Member("collection/rectangular-empty", () => new int[0, 3], v => $"{v.GetLength(1)}", refusable: true);
        corpus.Everywhere("collection/ReadOnlyMemory-byte", () => new ReadOnlyMemory<byte>([1, 2]), v => InOrder(v.ToArray()));
        corpus.Member("collection/Memory-byte", () => new byte[] { 1, 2, 3 }.AsMemory(1), v => InOrder(v.ToArray()));
        corpus.Member("collection/Memory-empty", () => ReadOnlyMemory<byte>.Empty, v => InOrder(v.ToArray()));
        corpus.Member("collection/Memory-nullable", () => (ReadOnlyMemory<byte>?)new byte[] { 1 }, v => InOrder(v?.ToArray()));
        corpus.Member("collection/Memory-float", () => new ReadOnlyMemory<float>([0.5f, 2]), v => InOrder(v.ToArray()));
        corpus.Member("collection/Memory-char", () => "some text".AsMemory(5), Print);
        corpus.Member(
            "collection/Memory-in-list", () => new List<ReadOnlyMemory<byte>> { new byte[] { 1, 2 } }, v => InOrder(v[0].ToArray()));
        corpus.Member(
            "collection/Memory-of-stacks", () => new[] { new Stack<int>(Numbers) }.AsMemory(), v => InOrder(v.Span[0]), refusable: true);
        corpus.Member(
            "collection/Memory-of-builders",
            () => new[] { new System.Text.StringBuilder("text") }.AsMemory(),
            v => InOrder(v.ToArray()),
            refusable: true);
        corpus.Member("collection/ArraySegment", () => new ArraySegment<int>(Numbers, 1, 2), v => InOrder(v), refusable: true);
        corpus.Member("collection/ReadOnlySequence", () => new ReadOnlySequence<byte>([1, 2]), v => InOrder(v.ToArray()), refusable: true);
        corpus.Everywhere("collection/BitArray", () => new BitArray([true, false, true]), InOrder, refusable: true);
        corpus.Member("collection/BitVector32", () => new BitVector32(5), v => $"{v.Data}", refusable: true);
    }

    private static void AddMutable(Corpus corpus)
    {
        corpus.Everywhere("collection/List", () => new List<int>(Numbers), InOrder);
        corpus.Everywhere("collection/LinkedList", () => new LinkedList<int>(Numbers), InOrder);
        corpus.Everywhere("collection/Queue", () => new Queue<int>(Numbers), InOrder);
        corpus.Everywhere("collection/Stack", () => new Stack<int>(Numbers), InOrder, refusable: true);
        corpus.Everywhere("collection/HashSet", () => new HashSet<int>(Numbers), AnyOrder);
        corpus.Everywhere("collection/SortedSet", () => new SortedSet<int>(Numbers), InOrder);
        corpus.Everywhere("collection/ObservableCollection", () => new ObservableCollection<int>(Numbers), InOrder);
        corpus.Everywhere("collection/ConcurrentQueue", () => new ConcurrentQueue<int>(Numbers), InOrder);
        corpus.Everywhere("collection/ConcurrentStack", () => new ConcurrentStack<int>(Numbers), InOrder, refusable: true);
        corpus.Everywhere("collection/ConcurrentBag", () => new ConcurrentBag<int>(Numbers), AnyOrder);
        corpus.Everywhere("collection/Dictionary", () => new Dictionary<string, int>(Stock), InOrder);
        corpus.Everywhere("collection/SortedDictionary", () => new SortedDictionary<string, int>(Stock), InOrder);
        corpus.Everywhere("collection/SortedList", () => new SortedList<string, int>(Stock), InOrder);
        corpus.Everywhere("collection/OrderedDictionary", () => new OrderedDictionary<string, int>(Stock), InOrder);
        corpus.Everywhere("collection/ConcurrentDictionary", () => new ConcurrentDictionary<string, int>(Stock), AnyOrder);
        corpus.Member("collection/Stack-of-one", () => new Stack<int>([1]), InOrder);
        corpus.Member("collection/Collection", () => new Collection<int> { 1, 2 }, InOrder);
        corpus.Everywhere(
            "collection/PriorityQueue",
            () => new PriorityQueue<string, int>([("b", 2), ("a", 1)]),
            v => AnyOrder(v.UnorderedItems),
            refusable: true);
        corpus.Member("collection/PriorityQueue-empty", () => new PriorityQueue<string, int>(), v => $"{v.Count}", refusable: true);
        corpus.Member("collection/BlockingCollection", () => new BlockingCollection<int>(5) { 1 }, InOrder, refusable: true);
        corpus.Member("collection/after-removal", () => Stock.After(v => v.Remove("tea")).After(v => v.EnsureCapacity(99)), InOrder);
        corpus.Member("collection/Queue-wrapped", () => new Queue<int>(Numbers).After(v => v.Enqueue(v.Dequeue())), InOrder);
        corpus.Member(
            "collection/nested",
            () => new Dictionary<int, List<HashSet<string>>> { [1] = [["a"], []] },
            v => InOrder(v[1].Select(AnyOrder)));
    }

    private static void AddReadOnly(Corpus corpus)
    {
        corpus.Everywhere("collection/ImmutableArray", () => Numbers.ToImmutableArray(), v => InOrder(v));
        corpus.Member("collection/ImmutableArray-default", () => default(ImmutableArray<int>), v => $"{v.IsDefault}", refusable: true);
        corpus.Everywhere("collection/ImmutableList", () => Numbers.ToImmutableList(), InOrder);
        corpus.Everywhere("collection/ImmutableHashSet", () => Stock.Keys.ToImmutableHashSet(), AnyOrder);
        corpus.Member("collection/ImmutableSortedSet", () => Numbers.ToImmutableSortedSet(), InOrder);
        corpus.Member("collection/ImmutableQueue", () => ImmutableQueue.Create(Numbers).Enqueue(9), InOrder);
        corpus.Everywhere("collection/ImmutableStack", () => ImmutableStack.Create(Numbers), InOrder, refusable: true);
        corpus.Everywhere("collection/ImmutableDictionary", () => Stock.ToImmutableDictionary(), AnyOrder);
        corpus.Member("collection/ImmutableSortedDictionary", () => Stock.ToImmutableSortedDictionary(), InOrder);
        corpus.Everywhere("collection/FrozenSet", () => Numbers.ToFrozenSet(), AnyOrder, refusable: true);
        corpus.Everywhere("collection/FrozenDictionary", () => Stock.ToFrozenDictionary(), AnyOrder, refusable: true);
        corpus.Everywhere("collection/ReadOnlyCollection", () => Numbers.AsReadOnly(), InOrder);
        corpus.Member("collection/ReadOnlyDictionary", () => Stock.AsReadOnly(), InOrder);
        corpus.Member("collection/ReadOnlySet", () => new ReadOnlySet<int>(Numbers.ToHashSet()), AnyOrder, refusable: true);
    }

    private static void AddInterfaces(Corpus corpus)
    {
        corpus.Member("collection/IList", () => (IList<int>)Numbers.ToList(), InOrder);
        corpus.Member("collection/IReadOnlyList-array", () => (IReadOnlyList<int>)Numbers, InOrder);
        corpus.Member("collection/IReadOnlyList-expression", () => (IReadOnlyList<int>)[1, 2], InOrder, refusable: true);
        corpus.Member("collection/IReadOnlyList-single", () => (IReadOnlyList<int>)[1], InOrder, refusable: true);
        corpus.Member("collection/ISet", () => (ISet<int>)Numbers.ToHashSet(), AnyOrder);
        corpus.Member("collection/IReadOnlySet", () => (IReadOnlySet<int>)Numbers.ToHashSet(), AnyOrder);
        corpus.Member("collection/IReadOnlyDictionary", () => (IReadOnlyDictionary<string, int>)Stock, InOrder);
        corpus.Member("collection/IImmutableList", () => (IImmutableList<int>)Numbers.ToImmutableList(), InOrder);
        corpus.Member("collection/query", () => Numbers.Where(n => n > 0), InOrder, refusable: true);
        corpus.Member("collection/keys", () => (IEnumerable<string>)Stock.Keys, InOrder, refusable: true);
        corpus.Member("collection/ILookup", () => Numbers.ToLookup(n => n % 2), v => InOrder(v[0]), refusable: true);
        corpus.Member("collection/IGrouping", () => Numbers.GroupBy(n => n % 2).First(), v => $"{v.Key} | {InOrder(v)}", refusable: true);
    }

    private static void AddUntyped(Corpus corpus)
    {
        corpus.Member("collection/ArrayList", () => new ArrayList { 1, "a", null }, InOrder);
        corpus.Member("collection/object-array", () => new object?[] { 1, "a", true, 1.5, null }, InOrder);
        corpus.Member("collection/Hashtable", () => new Hashtable { ["a"] = "b" }, v => Print(v["a"]));
        corpus.Member("collection/Hashtable-number-key", () => new Hashtable { [1] = "b" }, v => Print(v[1]), refusable: true);
        corpus.Member("collection/object-keys", () => new Dictionary<object, int> { [1] = 1, ["1"] = 2 }, InOrder, refusable: true);
        corpus.Member("collection/StringCollection", () => new StringCollection { "a", "b" }, InOrder);
        corpus.Member(
            "collection/NameValueCollection",
            () => new NameValueCollection { { "a", "b" }, { "a", "c" } },
            v => Print(v["a"]),
            refusable: true);
    }
}
