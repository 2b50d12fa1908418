using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Compares one state with the copy that was read from its JSON.</summary>
internal sealed class StateComparer(JsonSerializerSettings settings)
{
    private const string Here = "";

    // Ends cycles. The keys are objects of the copy.
    private readonly Dictionary<object, object> matched = new(ReferenceEqualityComparer.Instance);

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

        // A converter or callback may change values on purpose.
        if (contract is JsonObjectContract { OnDeserializedCallbacks.Count: > 0 }
            || Contracts.ConverterOf(written.GetType(), settings) is not null)
        {
            return null;
        }

        if (ReferenceEquals(matched.GetValueOrDefault(read), written))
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
            if (FindDifference(member.Get(written), member.Get(read)) is { } path)
            {
                return $".{member.Name}{path}";
            }
        }

        return null;
    }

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
