using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>Pairs the items of two unordered collections by hashes of their content, which takes linear time.</summary>
internal sealed class ItemMatcher(TypeShapes shapes)
{
    private const int MaxDepth = 24;

    private readonly Dictionary<Visit, long> known = [];

    /// <summary>Returns the items that were read, in the order of those that were written. Both lists have the same length.</summary>
    public List<Item> Arrange(List<Item> written, List<Item> read)
    {
        List<Item> arranged = [.. read];
        List<int> open = [.. Enumerable.Range(0, written.Count)];

        // Items that differ somewhere are paired by less and less of their content, so that the real difference is reported.
        Match(item => HashOf(item, MaxDepth, onlyData: false));
        Match(item => HashOf(item, MaxDepth, onlyData: true));
        Match(item => HashOf(item.Key, MaxDepth, onlyData: true));
        Match(static _ => 0);
        return arranged;

        void Match(Func<Item, long> hashOf)
        {
            var candidates = read.GroupBy(hashOf).ToDictionary(static group => group.Key, static group => new Queue<Item>(group));
            List<int> unmatched = [];
            foreach (var index in open)
            {
                if (candidates.TryGetValue(hashOf(written[index]), out var same) && same.TryDequeue(out var item))
                {
                    arranged[index] = item;
                }
                else
                {
                    unmatched.Add(index);
                }
            }

            open = unmatched;
            read = [.. candidates.Values.SelectMany(static rest => rest)];
        }
    }

    /// <summary>Equal for values with the same content, within this process.</summary>
    public long HashOf(object value) => HashOf(value, MaxDepth, onlyData: false);

    // With 32 bits, two items of a large collection would often collide.
    private static long Combine(long first, long second)
    {
        ReadOnlySpan<long> both = [first, second];
        return HashOf(MemoryMarshal.AsBytes(both));
    }

    private static long HashOf(ReadOnlySpan<byte> bytes) => unchecked((long)XxHash3.HashToUInt64(bytes));

    private static long HashOfText(string text) => HashOf(MemoryMarshal.AsBytes(text.AsSpan()));

    private long HashOf(Item item, int depth, bool onlyData) =>
        Combine(HashOf(item.Key, depth, onlyData), HashOf(item.Value, depth, onlyData));

    private long HashOf(object? value, int depth, bool onlyData)
    {
        if (value is null || depth == 0)
        {
            return 0;
        }

        var shape = shapes.Of(value.GetType());
        if (onlyData && shape.Conversion == Conversion.Application)
        {
            return 0;
        }

        if (shape.Kind == ShapeKind.Scalar)
        {
            var plain = Scalars.Widen(value) ?? value;
            return Combine(HashOfText(Scalars.Format(plain)), plain.GetType().GetHashCode());
        }

        var visit = new Visit(value, depth, onlyData);
        if (!known.TryGetValue(visit, out var hash))
        {
            hash = HashOfContent(shape, value, depth - 1, onlyData);
            known[visit] = hash;
        }

        return hash;
    }

    private long HashOfContent(TypeShape shape, object value, int depth, bool onlyData)
    {
        if (shape.Kind == ShapeKind.Converted)
        {
            return HashOfText(ConvertedValues.Describe(value, shapes.Settings) ?? "");
        }

        if (shape.Surrogate is { } surrogate)
        {
            return HashOf(surrogate.ToContent(value), depth, onlyData);
        }

        long hash = shape.Collection is null ? shape.Type.GetHashCode() : 1;
        foreach (var item in shape.Collection?.Enumerate(value) ?? [])
        {
            var next = HashOf(item, depth, onlyData);
            hash = shape.Collection!.IsUnordered ? unchecked(hash + next) : Combine(hash, next);
        }

        foreach (var member in shape.Members)
        {
            var isCertain = member.Role is MemberRole.Data or MemberRole.Exposed && !member.IsConverted;
            if ((isCertain || !onlyData) && !member.MayCacheHashCode && member.IsPresent?.Invoke(value) != false
                && member.Get(value) is { } inner && !shapes.HoldsResource(member, inner))
            {
                hash = Combine(Combine(hash, member.GetHashCode()), HashOf(inner, depth, onlyData));
            }
        }

        return hash;
    }

    private readonly record struct Visit(object Value, int Depth, bool OnlyData)
    {
        public bool Equals(Visit other) => ReferenceEquals(Value, other.Value) && Depth == other.Depth && OnlyData == other.OnlyData;

        public override int GetHashCode() => HashCode.Combine(RuntimeHelpers.GetHashCode(Value), Depth, OnlyData);
    }
}
