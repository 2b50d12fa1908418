using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>
/// Compares one state with the copy that was read back. It looks at the objects themselves, including their private fields, and visits
/// each object of the copy once.
/// </summary>
internal sealed class StateComparer
{
    private readonly TypeShapes shapes;
    private readonly Visitor? visit;
    private readonly HashSet<Type>? types;
    private readonly List<Difference> differences = [];
    private readonly HashSet<Identities> visited = [];
    private readonly HashSet<object> writtenCollections = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> readCollections = new(ReferenceEqualityComparer.Instance);

    // One queue for each severity, so that an object that is both data and cached is compared as data.
    private readonly Queue<Pair>[] pending = [new(), new(), new()];

    private StateComparer(TypeShapes shapes, Visitor? visit, HashSet<Type>? types)
    {
        this.shapes = shapes;
        this.visit = visit;
        this.types = types;
    }

    /// <summary>Is called for each object or collection whose copy has the same type.</summary>
    public delegate void Visitor(TypeShape shape, object written, object read, StatePath path);

    private ItemMatcher Matcher => field ??= new(shapes);

    /// <summary>Also adds the classes and enums that it meets to <paramref name="types"/>.</summary>
    public static List<Difference> Compare(
        TypeShapes shapes, object? written, object? read, Visitor? visit = null, HashSet<Type>? types = null)
    {
        var comparer = new StateComparer(shapes, visit, types);
        comparer.EnqueueUnlessSame(written, read, StatePath.Root);
        for (var severity = Severity.Loss; severity >= Severity.Expected; severity--)
        {
            while (comparer.pending[(int)severity].TryDequeue(out var pair))
            {
                comparer.ComparePair(pair);
            }
        }

        return comparer.differences;
    }

    public static bool AreEqual(TypeShapes shapes, object? one, object? other) =>
        AreSame(one, other) || (one is not null && other is not null && !Scalars.Includes(one.GetType())
            && Compare(shapes, one, other).Count == 0);

    private static bool AreSame(object? written, object? read) =>
        ReferenceEquals(written, read)
        || (written is not null && read is not null && Scalars.Includes(written.GetType()) && Scalars.AreSame(written, read));

    /// <summary>True if the copy evidently lacks what a field holds. It does not look into the field's objects.</summary>
    public static bool Lacks(FieldInfo field, object written, object read) => field.GetValue(written) switch
    {
        null => false,
        ValueType value => !AreSame(value, field.GetValue(read)) && !RuntimeHelpers.Equals(value, field.GetValue(read)),
        IEnumerable items when (items is ICollection || Collections.IsMutable(items)) && field.GetValue(read) is IEnumerable copy =>
            Collections.IsEmpty(items) != Collections.IsEmpty(copy),
        _ => field.GetValue(read) is null,
    };

    private void Enqueue(object? written, object? read, StatePath path) => pending[(int)path.Limit].Enqueue(new(written, read, path));

    private void Report(StatePath path, Severity severity = Severity.Loss, Cause cause = Cause.Value) =>
        differences.Add(new(path, path.AtMost(severity).Limit, cause));

    private void ComparePair(Pair pair)
    {
        try
        {
            CompareValues(pair.Written, pair.Read, pair.Path);
        }
        catch (Exception exception) when (StateTooLargeException.AllowsAnotherAttempt(exception))
        {
            // What cannot be inspected, such as a half-built copy, counts as different.
            Report(pair.Path);
        }
    }

    private void CompareValues(object? written, object? read, StatePath path)
    {
        var shape = shapes.Of((written ?? read)!.GetType());
        if (shape.Conversion == Conversion.Application && written is not null)
        {
            path = path.Converted();
        }

        // No copy of a task ever completes, so its getters would block.
        if (written is null || read is null || written is Task)
        {
            Report(path);
        }
        else if (shape.Kind == ShapeKind.Scalar)
        {
            ReportScalar(written, read, path);
        }
        else if (written is ValueType || visited.Add(new(written, read)))
        {
            CompareContents(shape, written, read, path);
        }
    }

    private void ReportScalar(object written, object read, StatePath path)
    {
        if (read.Equals(Scalars.Widen(written)))
        {
            Report(path, Severity.Expected, Cause.NumberType);
            return;
        }

        var changesOnlyForm = written.Equals(read)
            || (written.GetType() != read.GetType() && read is string or DateTime or DateTimeOffset)
            || (written is string text && !Scalars.IsWellFormed(text));
        Report(path, changesOnlyForm ? Severity.Doubtful : Severity.Loss);
    }

    private void CompareContents(TypeShape shape, object written, object read, StatePath path)
    {
        var readShape = shapes.Of(read.GetType());
        if (shape.Collection is not null && readShape.Collection is not null)
        {
            CompareCollections(shape, readShape, written, read, path);
        }
        else if (shape.StoredType != readShape.StoredType && !(shape.Kind == ShapeKind.Converted && readShape.HasConverter))
        {
            // In a member of type object, JSON keeps the text of a value but not its type.
            var keepsText = read is string && (shape.Conversion != Conversion.None || written is Uri);
            Report(path, keepsText ? Severity.Doubtful : Severity.Loss);
        }
        else if (shape.Surrogate is { } surrogate)
        {
            EnqueueUnlessSame(surrogate.ToContent(written), surrogate.ToContent(read), path);
        }
        else if (shape.Kind == ShapeKind.Converted && ConvertedValues.Compare(shape, written, read, shapes.Settings) is { } severity)
        {
            Report(path, severity);
        }
        else if (shape.HasReliableEquality && written.Equals(read))
        {
            return;
        }
        else if (shape.Kind == ShapeKind.Object && shape != readShape)
        {
            Report(path);
        }

        if (shape == readShape)
        {
            types?.Add(shape.Type);
            visit?.Invoke(shape, written, read, path);
            CompareMembers(shape, written, read, path);
            EnqueueUnlessSame(shape.InlineItems?.Invoke(written), shape.InlineItems?.Invoke(read), path);
        }
    }

    private void EnqueueUnlessSame(object? written, object? read, StatePath path)
    {
        if (!IsSettled(written, read))
        {
            Enqueue(written, read, path);
        }
    }

    private bool IsSettled(object? written, object? read)
    {
        if (written is Enum)
        {
            types?.Add(written.GetType());
        }

        return AreSame(written, read);
    }

    private void CompareMembers(TypeShape shape, object written, object read, StatePath path)
    {
        if (shape.Constants.ContainsKey(written))
        {
            Report(path, Severity.Doubtful);
        }

        if (shape.Contract.OnSerializedCallbacks.Count > 0)
        {
            // The method may have reset members that it fills only for the serializer.
            path = path.AtMost(Severity.Doubtful);
        }

        foreach (var member in shape.MembersBeforeViews)
        {
            if (member.IsPresent is null || (member.IsPresent(written) && (member.Role != MemberRole.Filled || member.IsPresent(read))))
            {
                CompareMember(shape, member, written, read, path);
            }
        }
    }

    private void CompareMember(TypeShape shape, StateMember member, object written, object read, StatePath path)
    {
        var value = member.Get(written);
        var copy = member.Get(read);
        if (IsSettled(value, copy))
        {
            return;
        }

        if (shapes.HoldsResource(member, value ?? copy))
        {
            if (copy is null || (copy is Delegate created && created.Method != (value as Delegate)?.Method))
            {
                Report(path.To(member), Severity.Expected, Cause.Resource);
            }
            else if (value is not (null or Delegate) && !Platform.Owns(value.GetType()))
            {
                // A class can be registered as a service and still hold data.
                Enqueue(value, copy, path.To(member));
            }
        }
        else if (FillCaches(shape, member, written) && FillCaches(shape, member, read))
        {
            EnqueueUnlessSame(member.Get(written), member.Get(read), path.To(member));
        }
        else if (!ChangesByItself(member, written, value))
        {
            Enqueue(value, copy, path.To(member));
        }
    }

    // Applications cannot mark the caches of .NET's classes, and a stored hash code would be wrong in another process.
    private static bool FillCaches(TypeShape shape, StateMember member, object owner)
    {
        if (member.MayCacheHashCode)
        {
            _ = owner.GetHashCode();
            return true;
        }

        if (member.Property is not null || !Platform.Owns(member.Owner))
        {
            return false;
        }

        foreach (var property in (shape.Contract as JsonObjectContract)?.Properties.Where(static one => !one.Ignored) ?? [])
        {
            Contracts.TryGet(() => property.ValueProvider!.GetValue(owner));
        }

        return true;
    }

    // Examples are an age, and an inverse that is created on each call and has an inverse itself.
    private static bool ChangesByItself(StateMember member, object owner, object? value) =>
        member.IsComputed && value is not null && (Scalars.Includes(value.GetType()) || value.GetType() == owner.GetType())
        && !AreSame(value, member.Get(owner));

    private void CompareCollections(TypeShape shape, TypeShape readShape, object written, object read, StatePath path)
    {
        var collection = shape.Collection!;
        var wasSeen = !writtenCollections.Add(written);
        var copies = readShape.Collection!.ItemsOf(read);
        var items = collection.ItemsOf(written, limit: copies.Count + 1);
        CompareComparers(collection.ComparersOf(written), readShape.Collection.ComparersOf(read), path);
        if (items.Count != copies.Count || !HaveSameLengths(written, read))
        {
            Report(path);
            return;
        }

        var isArrayAsList = written is Array && read is IList and not Array;
        if (shape.StoredType != readShape.StoredType && !isArrayAsList)
        {
            Report(path, shape.Members.Length > 0 ? Severity.Loss : Severity.Doubtful);
        }

        // If two members held one list, a change through one of them would no longer reach the other. The reverse can happen too.
        var isSharedDifferently = (!readCollections.Add(read) || wasSeen) && (read is Array { Length: > 0 } || Collections.IsMutable(read));
        if (isSharedDifferently || collection.IsUnset(written) != readShape.Collection.IsUnset(read))
        {
            Report(path, Severity.Doubtful);
        }

        // In a cycle, an object can be added to a set before the members that make its hash code are restored.
        if (!readShape.Collection.FindsItsKeys(read) && collection.FindsItsKeys(written))
        {
            Report(path, Severity.Doubtful);
        }

        if (items.Count > 1 && (collection.IsUnordered || readShape.Collection.IsUnordered))
        {
            copies = Matcher.Arrange(items, copies);
        }

        for (var i = 0; i < items.Count; i++)
        {
            if (!IsSettled(items[i].Key, copies[i].Key))
            {
                Enqueue(items[i].Key, copies[i].Key, path.To(i));
            }

            if (!IsSettled(items[i].Value, copies[i].Value))
            {
                Enqueue(items[i].Value, copies[i].Value, path.To(i));
            }
        }
    }

    private static bool HaveSameLengths(object written, object read)
    {
        if (written is not Array array || array.GetType().IsSZArray)
        {
            return true;
        }

        return read is Array copy && copy.Rank == array.Rank && Enumerable.Range(0, array.Rank).All(
            rank => array.GetLength(rank) == copy.GetLength(rank) && array.GetLowerBound(rank) == copy.GetLowerBound(rank));
    }

    private void CompareComparers(object?[] written, object?[] read, StatePath path)
    {
        for (var i = 0; i < written.Length; i++)
        {
            var copy = read.ElementAtOrDefault(i);
            var name = Comparers.NameOf(written[i]);
            if (name != Comparers.NameOf(copy) || (name is null && written[i]!.GetType() != copy!.GetType()))
            {
                // The items are all there, and a grain may restore the comparer when it activates.
                Report(path, Severity.Doubtful, Cause.Comparer);
            }
            else if (name is null)
            {
                EnqueueUnlessSame(written[i], copy, path);
            }
        }
    }

    private readonly record struct Pair(object? Written, object? Read, StatePath Path);

    private readonly record struct Identities(object Written, object Read)
    {
        public bool Equals(Identities other) => Written == other.Written && Read == other.Read;

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(Written) ^ RuntimeHelpers.GetHashCode(Read);
    }
}
