using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Compares one state with the copy that was read from its JSON.</summary>
internal sealed class StateComparer(JsonSerializerSettings settings)
{
    private const string Here = "";

    private readonly Dictionary<Type, bool> isOpaque = [];

    // Ends cycles. The keys are objects of the copy.
    private readonly Dictionary<object, object> matched = new(ReferenceEqualityComparer.Instance);

    // If set, a member that differs is added to it, and the comparison continues.
    private HashSet<StateMember>? differentMembers;

    /// <summary>If true, objects with an <c>[OnDeserialized]</c> method are not compared.</summary>
    public bool SkipsObjectsWithCallbacks { get; init; }

    public bool HasSkippedCallback { get; private set; }

    public IReadOnlySet<StateMember>? IgnoredMembers { get; init; }

    /// <summary>The innermost members whose values differ anywhere in the two states.</summary>
    public static HashSet<StateMember> FindDifferentMembers(JsonSerializerSettings settings, object? first, object? second)
    {
        var comparer = new StateComparer(settings) { differentMembers = [] };
        _ = comparer.FindDifference(first, second);
        return comparer.differentMembers;
    }

    /// <summary>The path of the first value that differs, such as <c>.Items[2].Name</c>. Null if there is none.</summary>
    public string? FindDifference(object? written, object? read)
    {
        if (ReferenceEquals(written, read))
        {
            return null;
        }

        if (written is null || read is null)
        {
            return Here;
        }

        var contract = Contracts.Of(written.GetType());
        if (contract is JsonPrimitiveContract && IsSamePrimitive(written, read))
        {
            return null;
        }

        if (IsOpaque(contract, read))
        {
            return null;
        }

        // A struct is in no cycle of its own.
        if (written is ValueType)
        {
            return CompareContents(contract, written, read);
        }

        // References can lead much deeper than the JSON is nested. The objects down there are also reached by a shorter path.
        if (ReferenceEquals(matched.GetValueOrDefault(read), written) || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            return null;
        }

        matched[read] = written;
        var difference = CompareContents(contract, written, read);
        if (difference is not null)
        {
            matched.Remove(read);
        }

        return difference;
    }

    private static bool IsSamePrimitive(object written, object read)
    {
        if (written is byte[] bytes && read is byte[] copy)
        {
            return bytes.AsSpan().SequenceEqual(copy);
        }

        return written.Equals(read) || (IsNumber(written) && read is long or double && Widen(written).Equals(read));
    }

    private static bool IsNumber(object value) => Type.GetTypeCode(value.GetType()) is >= TypeCode.SByte and <= TypeCode.Decimal;

    // In a member of type object, every number is read as a long or a double.
    private static object Widen(object number) => number switch
    {
        float or double or decimal => double.Parse(Convert.ToString(number, CultureInfo.InvariantCulture)!, CultureInfo.InvariantCulture),
        ulong and > long.MaxValue => number,
        _ => Convert.ToInt64(number, CultureInfo.InvariantCulture),
    };

    private static bool IsUnordered(JsonContract contract) =>
        contract is JsonDictionaryContract || contract.UnderlyingType.Name == typeof(ConcurrentBag<>).Name
        || contract.UnderlyingType.GetInterfaces().Any(static one => one.Name == typeof(ISet<>).Name);

    // Equal for items that match, so that a large set needs no comparison of all pairs.
    private static int HashOf(object? item, int depth)
    {
        if (item is null or string or Guid or DateTime)
        {
            return item?.GetHashCode() ?? 0;
        }

        if (IsNumber(item))
        {
            return Widen(item).GetHashCode();
        }

        return depth == 0 ? 0 : StateMember.Of(item.GetType()).Aggregate(0, (sum, one) => (sum * 31) + HashOf(one.Get(item), depth - 1));
    }

    // A converter or callback may change values on purpose.
    private bool IsOpaque(JsonContract contract, object read)
    {
        var type = contract.UnderlyingType;
        if (contract is JsonStringContract && read.GetType() == type)
        {
            // It has a TypeConverter.
            return true;
        }

        if (SkipsObjectsWithCallbacks && contract is JsonObjectContract { OnDeserializedCallbacks.Count: > 0 })
        {
            HasSkippedCallback = true;
            return true;
        }

        if (!isOpaque.TryGetValue(type, out var answer))
        {
            answer = Contracts.ConverterOf(type, settings) is not null;
            isOpaque.Add(type, answer);
        }

        return answer;
    }

    private string? CompareContents(JsonContract contract, object written, object read)
    {
        var hasSameType = written.GetType() == read.GetType();
        if (contract is JsonArrayContract or JsonDictionaryContract && read is IEnumerable items)
        {
            // A default ImmutableArray cannot be enumerated.
            if (written is ValueType && written.Equals(read))
            {
                return null;
            }

            return CompareItems(contract, [.. (IEnumerable)written], [.. items]) ?? (hasSameType ? CompareMembers(written, read) : null);
        }

        if (contract is JsonLinqContract)
        {
            return null;
        }

        return hasSameType && contract is not JsonPrimitiveContract ? CompareMembers(written, read) : Here;
    }

    private string? CompareMembers(object written, object read)
    {
        foreach (var member in StateMember.Of(written.GetType()))
        {
            if (IgnoredMembers?.Contains(member) == true)
            {
                continue;
            }

            // A getter whose result changes by itself, such as an age, computes its value.
            var value = member.Get(written);
            if (FindDifference(value, member.Get(read)) is { } path && !HasChanged(value, member.Get(written)))
            {
                if (differentMembers is null)
                {
                    return $".{member.Name}{path}";
                }

                differentMembers.Add(member);
            }
        }

        return null;
    }

    private bool HasChanged(object? first, object? second) =>
        first is ValueType or string && new StateComparer(settings).FindDifference(first, second) is not null;

    private string? CompareItems(JsonContract contract, List<object?> written, List<object?> read)
    {
        if (written.Count != read.Count)
        {
            return Here;
        }

        for (var i = 0; i < written.Count; i++)
        {
            if (FindDifference(written[i], read[i]) is { } path)
            {
                return IsUnordered(contract) && MatchInAnyOrder(written[i..], read[i..]) ? null : $"[{i}]{path}";
            }
        }

        return null;
    }

    private bool MatchInAnyOrder(List<object?> written, List<object?> read)
    {
        var unmatched = read.GroupBy(static item => HashOf(item, 2)).ToDictionary(static one => one.Key, static one => one.ToList());

        // A converter or callback can change the hash, so the other groups are searched last.
        return written.All(item => (unmatched.TryGetValue(HashOf(item, 2), out var likely) && RemoveMatch(likely, item))
            || unmatched.Values.Any(others => RemoveMatch(others, item)));
    }

    private bool RemoveMatch(List<object?> candidates, object? written)
    {
        var index = candidates.FindIndex(read => FindDifference(written, read) is null);
        if (index >= 0)
        {
            candidates.RemoveAt(index);
        }

        return index >= 0;
    }
}
