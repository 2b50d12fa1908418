using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Compares a value with what its JSON is read as. System.Text.Json leaves out what it cannot reach, and says nothing. Objects are compared
/// by their fields, so computed properties do not matter. Collections are compared by their elements, and by what else they hold.
/// </summary>
internal sealed class RoundTrip(JsonSerializerOptions options)
{
    private const string Changed = " would come back with another value";
    private const string OnlyElements = ", because JSON stores only the elements of a collection";
    private const string LoneSurrogate = " contains half of a surrogate pair, which UTF-8 cannot represent";
    private const string OtherComparer = " would come back with another comparer";
    private const string Unsubscribed = " would lose the subscription of its owner";
    private const string Separated = " is shared with another member, and would come back as a separate copy";

    private readonly HashSet<object> entered = new(ReferenceEqualityComparer.Instance);

    // Maps an object to the copy that it matches, so that an object with many references to it is compared only once.
    private readonly Dictionary<object, object> matched = new(ReferenceEqualityComparer.Instance);

    /// <exception cref="ArgumentException">The value does not come back as it is.</exception>
    public static void Require<T>(T value, Func<T?> readBack, JsonTypeInfo<T> json)
    {
        var trip = new RoundTrip(json.Options);
        string? loss;
        try
        {
            loss = trip.FindLoss(value, readBack, json);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            var remedy = exception is NotSupportedException ? " Use types that JSON can create, such as a List of a record." : "";
            throw new ArgumentException(
                $"{NameOf(typeof(T))} could not be read back: {exception.Message}{remedy}", nameof(value), exception);
        }

        if (loss?.EndsWith(LoneSurrogate, StringComparison.Ordinal) == true)
        {
            throw new ArgumentException($"{NameOf(typeof(T))}{loss}. Shorten text only between whole characters", nameof(value));
        }

        if (loss is not null)
        {
            throw new ArgumentException(
                $"{NameOf(typeof(T))}{loss}. {RemedyFor(loss)}, or mark it [JsonIgnore] if it need not be stored", nameof(value));
        }
    }

    /// <summary>True if the refusal is about an object that would come back as two.</summary>
    public static bool IsOfSharing(ArgumentException refusal) => refusal.Message.Contains(Separated, StringComparison.Ordinal);

    private static string RemedyFor(string loss) => loss switch
    {
        _ when loss.Contains(OtherComparer, StringComparison.Ordinal) =>
            "Keep the collection in a member of a set or dictionary type, with a StringComparer or the comparer of its initializer",
        _ when loss.Contains(Unsubscribed, StringComparison.Ordinal) => "Subscribe in the member's setter",
        _ when loss.Contains(Separated, StringComparison.Ordinal) => "Compute it from the other member in a getter, store a copy",
        _ when loss.EndsWith(OnlyElements, StringComparison.Ordinal) => "Put it beside the elements into a class that is not a collection",
        _ => "Give JSON a way to restore it, such as [JsonInclude] or [JsonDerivedType]",
    };

    private string? FindLoss<T>(T value, Func<T?> readBack, JsonTypeInfo<T> json)
    {
        T? copy;
        try
        {
            copy = readBack();
        }
        catch (NotSupportedException) when (value is IEnumerable collection && FindExtra(collection) is { } loss)
        {
            return loss;
        }
        catch (NotSupportedException) when (value is IEnumerable elements && json.Kind == JsonTypeInfoKind.Enumerable)
        {
            return FindLossAsList(elements, JsonSerializer.SerializeToElement(value, json).EnumerateArray(), json);
        }
        catch (NotSupportedException) when (
            value is IDictionary entries && json.Kind == JsonTypeInfoKind.Dictionary && TypesOf(entries.Keys).Length <= 1)
        {
            var stored = JsonSerializer.SerializeToElement(value, json).EnumerateObject().Select(static entry => entry.Value);
            return FindLossAsList(entries.Values, stored, json);
        }

        if (FindLoss(value, copy) is null)
        {
            return null;
        }

        // Properties that remember their result have run for the value, but not yet for the copy.
        JsonSerializer.Serialize(Stream.Null, copy!, json);
        matched.Clear();
        return FindLoss(value, copy);
    }

    // JSON cannot create the declared type, but nothing is lost if a reader can name another one, such as List<Dog> for List<IPet>.
    private string? FindLossAsList(IEnumerable elements, IEnumerable<JsonElement> stored, JsonTypeInfo json)
    {
        var type = TypesOf(elements) is [var only] ? only : json.ElementType!;
        var reader = WholeValues.ReadingWith(json.Options).GetTypeInfo(type);
        var copies = stored.Select(one => one.ValueKind == JsonValueKind.Null ? null : one.Deserialize(reader));
        return FindLossOfElements(elements.Cast<object?>(), copies);
    }

    private static Type[] TypesOf(IEnumerable elements) => [.. elements.OfType<object>().Select(static one => one.GetType()).Distinct()];

    // Returns the path to the first member that differs, and how it differs. Null if none does.
    private string? FindLoss(object? put, object? back)
    {
        if (ReferenceEquals(put, back))
        {
            return null;
        }

        if (put is null || back is null)
        {
            return Changed;
        }

        var type = put.GetType();
        if (back is JsonElement element && put is not JsonElement)
        {
            // The member is declared as object. Its reader must name the type, and gets an object of its own.
            try
            {
                return new RoundTrip(options).FindLoss(put, element.Deserialize(WholeValues.ReadingWith(options).GetTypeInfo(type)));
            }
            catch (NotSupportedException) when (put is IEnumerable collection && FindExtra(collection) is { } loss)
            {
                return loss;
            }
        }

        if (put is string text)
        {
            return text.Equals(back) ? null : FindLossOfText(text, back);
        }

        if (put is char letter && char.IsSurrogate(letter) && !put.Equals(back))
        {
            return LoneSurrogate;
        }

        if (put is BinaryData data && data.MediaType != (back as BinaryData)?.MediaType)
        {
            return ".MediaType would be lost";
        }

        // Converters are trusted, because they may round on purpose. Those of Orleans, however, damage a key that is not valid UTF-8.
        if (type.IsValueType && type.Namespace == typeof(GrainId).Namespace && !put.Equals(back) && $"{back}".Contains('\uFFFD'))
        {
            return Changed;
        }

        // Reflection objects are unique, so this is another one.
        if (put is MemberInfo)
        {
            return Changed;
        }

        if (type.IsPrimitive || type.IsEnum || (put is not Delegate && IsConverted(type)))
        {
            // The application's Equals may recurse without a limit, as that of a record does.
            var isEqual = (type.IsPrimitive || type.IsEnum || Members.IsOfFramework(type)) && put.Equals(back);
            return isEqual || (type.IsInstanceOfType(back) && JsonOf(put, type) is { } json && json == JsonOf(back, type)) ? null : Changed;
        }

        if (matched.TryGetValue(put, out var firstCopy) && firstCopy != back && Members.IsMutable(put))
        {
            return Separated;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!type.IsValueType && (matched.GetValueOrDefault(put) == back || !entered.Add(put)))
        {
            return null;
        }

        try
        {
            var loss = put is IEnumerable elements && back is IEnumerable copies ? FindLossOfCollection(elements, copies)
                : type != back.GetType() ? $" is a {NameOf(type)}, and would come back as a {NameOf(back.GetType())}"
                : FindLossOfObject(put, back);
            loss ??= FindLostSubscription(put, back);
            if (loss is null && !type.IsValueType)
            {
                matched[put] = back;
            }

            return loss;
        }
        finally
        {
            entered.Remove(put);
        }
    }

    // Subscribers outside the value belong to the running process. But an object may also listen to its own members.
    private string? FindLostSubscription(object put, object back)
    {
        foreach (var field in Members.EventsOf(put.GetType()))
        {
            var copies = field.DeclaringType!.IsInstanceOfType(back) ? CallsOf(field, back) : [];
            if (CallsOf(field, put).Any(call => entered.Contains(call.Target!) && !copies.Any(copy => copy.Method == call.Method)))
            {
                return $".{field.Name}{Unsubscribed}";
            }
        }

        return null;

        static Delegate[] CallsOf(FieldInfo field, object owner) => ((Delegate?)field.GetValue(owner))?.GetInvocationList() ?? [];
    }

    private static string FindLossOfText(string put, object back) =>
        Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(put)).Equals(back) ? LoneSurrogate : Changed;

    private string? FindLossOfObject(object put, object back)
    {
        if (put is Delegate function)
        {
            return FindLossOfDelegate(function, (Delegate)back);
        }

        var type = put.GetType();
        if (!Members.IsOfFramework(type) || put is ITuple || Members.IsGeneric(type, typeof(KeyValuePair<,>)))
        {
            return FindLossOfMembers(put, back, Members.Of(type));
        }

        // To follow the links of each node in an index would take cubic time.
        if (Members.IsGeneric(type, typeof(LinkedListNode<>)) && type.GetProperty("Value") is { } content)
        {
            return FindLoss(content.GetValue(put), content.GetValue(back));
        }

        // Memory<T> is a collection without an enumerator.
        if (Members.IsGeneric(type, typeof(Memory<>)) || Members.IsGeneric(type, typeof(ReadOnlyMemory<>)))
        {
            var toArray = type.GetMethod(nameof(Memory<>.ToArray))!;
            return FindLoss(toArray.Invoke(put, null), toArray.Invoke(back, null));
        }

        // A result that exists counts. Otherwise the fields show whether both would compute the same.
        if (Members.IsGeneric(type, typeof(Lazy<>)) && type.GetProperty(nameof(Lazy<>.IsValueCreated))!.GetValue(put) is true)
        {
            var result = type.GetProperty(nameof(Lazy<>.Value))!;
            return FindLoss(result.GetValue(put), result.GetValue(back));
        }

        // The fields of other types of .NET mean nothing to the programmer.
        return put.Equals(back) || FindLossOfMembers(put, back, Members.Of(type)) is null ? null : Changed;
    }

    private string? FindLossOfDelegate(Delegate put, Delegate back)
    {
        var (calls, copies) = (put.GetInvocationList(), back.GetInvocationList());
        var isSame = calls.Length == copies.Length && calls.Zip(copies).All(pair =>
            pair.First.Method == pair.Second.Method && FindLoss(pair.First.Target, pair.Second.Target) is null);
        return isSame ? null : Changed;
    }

    private string? FindLossOfMembers(object put, object back, IEnumerable<Member> members)
    {
        foreach (var member in members)
        {
            var value = member.Field.GetValue(put);
            if ((member.IsPublic || !Members.IsLock(value)) && FindLoss(value, member.Field.GetValue(back)) is { } loss)
            {
                return $".{member.Name}{loss}";
            }
        }

        return null;
    }

    private string? FindLossOfCollection(IEnumerable put, IEnumerable back)
    {
        var (elements, copies) = (put.Cast<object?>(), back.Cast<object?>());
        var loss = FindLossOfElements(elements, copies);
        if (loss is not null && HasNoOrder(put))
        {
            loss = FindLossOfElements(Sorted(elements), Sorted(copies));
        }

        loss ??= FindLossOfComparer(CollectionComparers.Of(put), CollectionComparers.Of(back));
        if (loss is null && CollectionComparers.WrappedBy(put) is { } wrapped)
        {
            loss = FindLoss(wrapped, CollectionComparers.WrappedBy(back) ?? back);
        }

        if (loss is not null || put.GetType() != back.GetType())
        {
            return loss ?? FindExtra(put);
        }

        loss = FindLossOfMembers(put, back, CollectionContent.ExtraMembers(put).Union(CollectionContent.ExtraMembers(back)));
        return loss is null || loss.EndsWith(OnlyElements, StringComparison.Ordinal) ? loss : loss + OnlyElements;
    }

    private string? FindLossOfComparer(object? put, object? back) =>
        CollectionComparers.AreAlike(put, back) && (put is null or StringComparer || FindLoss(put, back) is null) ? null : OtherComparer;

    private static string? FindExtra(IEnumerable collection) =>
        CollectionContent.FindExtra(collection) is { } name ? $".{name} would be lost{OnlyElements}" : null;

    private string? FindLossOfElements(IEnumerable<object?> elements, IEnumerable<object?> copies)
    {
        using var copy = copies.GetEnumerator();
        foreach (var (index, element) in elements.Index())
        {
            if (!copy.MoveNext())
            {
                return $" would come back with only {index} of its elements";
            }

            if (FindLoss(element, copy.Current) is { } loss)
            {
                return $"[{index}]{loss}";
            }
        }

        return copy.MoveNext() ? " would come back with more elements" : null;
    }

    // The entries of a dictionary are sorted by their keys.
    private IEnumerable<object?> Sorted(IEnumerable<object?> elements) => elements.OrderBy(
        element => (element is not null && Members.IsGeneric(element.GetType(), typeof(KeyValuePair<,>))
            ? element.GetType().GetProperty("Key")!.GetValue(element)
            : element) is { } key ? JsonOf(key, key.GetType()) : null,
        StringComparer.Ordinal);

    private bool IsConverted(Type type) => FindInfo(type) is { Kind: JsonTypeInfoKind.None } && type != typeof(object);

    private string? JsonOf(object value, Type type) => FindInfo(type) is { } info ? JsonSerializer.Serialize(value, info) : null;

    private JsonTypeInfo? FindInfo(Type type)
    {
        try
        {
            return options.TryGetTypeInfo(type, out var info) ? info : null;
        }
        catch (InvalidOperationException)
        {
            // JSON cannot describe the type of this private field, so its fields are compared.
            return null;
        }
    }

    private static bool HasNoOrder(IEnumerable collection) => collection is IDictionary
        || Members.IsGeneric(collection.GetType(), typeof(System.Collections.Concurrent.ConcurrentBag<>))
        || CollectionContent.Implements(collection, typeof(ISet<>)) || CollectionContent.Implements(collection, typeof(IReadOnlySet<>))
        || CollectionContent.Implements(collection, typeof(IDictionary<,>))
        || CollectionContent.Implements(collection, typeof(IReadOnlyDictionary<,>));

    private static string NameOf(Type type) => type.Name.Split('`')[0];
}
