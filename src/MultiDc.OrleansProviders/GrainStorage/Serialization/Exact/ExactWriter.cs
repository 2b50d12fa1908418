using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Writes one exact copy, as <see cref="ExactFormat"/> describes it.</summary>
internal sealed class ExactWriter(TypeShapes shapes, StateBinder binder, ExactPlan plan, ExactCursor cursor, StateWrite write)
{
    private static readonly JsonWriterOptions Options =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = ExactFormat.MaxDepth };

    private readonly Dictionary<object, int> ids = new(ReferenceEqualityComparer.Instance);
    private readonly ConverterCalls converters = new(shapes.Settings, binder);
    private readonly InitialFields initialFields = new(shapes);
    private readonly Stack<object> defined = [];
    private int lastId;
    private Utf8JsonWriter json = null!;

    private UnknownExactWriter UnknownWriter => field ??= new(json, known => WriteValue(known, new(known.GetType()), widens: false));

    public byte[] Write(object? state, Type type, bool widensNumbers)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Options))
        {
            json = writer;
            write.BeginAttempt();
            WriteValue(state, new(type), widensNumbers);
        }

        return buffer.WrittenSpan.ToArray();
    }

    private void WriteValue(object? value, Slot slot, bool widens)
    {
        RequireBytes((value as byte[])?.Length ?? 0);
        if (value is null)
        {
            json.WriteNullValue();
            return;
        }

        RequireRoom();
        var shape = shapes.Of(value.GetType());
        var hasConverter = slot.Converter is { CanWrite: true };
        if (shape is { Kind: ShapeKind.Scalar, Conversion: Conversion.None } && !hasConverter)
        {
            WriteScalar(widens && slot.Type == typeof(object) ? Scalars.Widen(value) ?? value : value, slot);
            return;
        }

        json.WriteStartObject();
        if (hasConverter || (shape.HasConverter && shapes.Of(slot.PlainType).HasConverter))
        {
            WriteConverted(value, slot);
        }
        else if (ids.TryGetValue(value, out var id))
        {
            json.WriteNumber(ExactFormat.Reference, id);
        }
        else
        {
            WriteDefinition(value, shape, slot, widens);
        }

        json.WriteEndObject();
    }

    private void RequireBytes(long more) => StateTooLargeException.ThrowIfExceeded(json.BytesCommitted + json.BytesPending + more);

    private void RequireRoom()
    {
        if (json.CurrentDepth + 4 > ExactFormat.MaxDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new UnstorableValueException("is nested too deeply. Keep the objects in a list, and link them by key.");
        }
    }

    private void WriteScalar(object value, Slot slot)
    {
        if (value.GetType() == slot.PlainType || (value is string && slot.Type == typeof(object)))
        {
            WriteText(Scalars.Format(value));
            return;
        }

        json.WriteStartObject();
        WriteType(value.GetType(), slot);
        json.WritePropertyName(ExactFormat.Value);
        WriteText(Scalars.Format(value));
        json.WriteEndObject();
    }

    private void WriteText(string text)
    {
        RequireBytes(text.Length);
        if (Scalars.IsWellFormed(text))
        {
            json.WriteStringValue(text);
            return;
        }

        json.WriteStartObject();
        json.WriteBase64String(ExactFormat.Utf16, MemoryMarshal.AsBytes(text.AsSpan()));
        json.WriteEndObject();
    }

    private void WriteType(Type type, Slot slot)
    {
        if (type != slot.PlainType && !binder.CanName(type))
        {
            throw UnstorableValueException.NotPermitted(type);
        }

        json.WriteString(ExactFormat.Type, binder.NameOf(type));
    }

    private void WriteConverted(object value, Slot slot)
    {
        var converter = slot.Converter is { CanWrite: true } ? slot.Converter : null;
        var output = converters.Write(value, converter);
        json.WritePropertyName(ExactFormat.Json);
        WriteText(output);
        if (converters.NeedsLiteralText(output, slot.Type, converter))
        {
            json.WriteBoolean(ExactFormat.Literal, true);
        }
    }

    private void WriteDefinition(object value, TypeShape shape, Slot slot, bool widens)
    {
        if (value is Delegate or Task)
        {
            throw UnstorableValueException.Of(shape.Type);
        }

        if (value is not ValueType)
        {
            ids.Add(value, ++lastId);
            defined.Push(value);
            json.WriteNumber(ExactFormat.Id, lastId);
        }

        WriteType(shape.StoredType, slot);
        var byFields = plan.RestoresByFields(shape);
        if (shape.Conversion != Conversion.None && !byFields)
        {
            cursor.Running = shape;
            WriteConverted(value, new(shape.StoredType));
            cursor.Running = null;
            WriteFields(value, shape, byFields: false);
        }
        else if (shape.Surrogate is { } surrogate)
        {
            json.WritePropertyName(ExactFormat.Value);
            WriteValue(surrogate.ToContent(value), new(surrogate.ContentType, ItemConverter: slot.ItemConverter), widens);
        }
        else
        {
            WriteParts(value, shape, slot, byFields, widens && !shape.IsUnion);
        }
    }

    private void WriteParts(object value, TypeShape shape, Slot slot, bool byFields, bool widens)
    {
        Contracts.Run(shape.Contract.OnSerializingCallbacks, value, shapes.Settings);
        if (byFields)
        {
            RequireNoConstructor(value, shape);
            json.WriteBoolean(ExactFormat.ByFields, true);
        }
        else if (shape.Collection?.IsUnset(value) == false)
        {
            WriteCollection(value, shape, slot, widens);
        }

        if (shape.Constants.TryGetValue(value, out var constant))
        {
            json.WriteString(ExactFormat.Constant, constant);
        }

        if (shape.InitializedMembers.Length > 0 || write.HasUnknown)
        {
            WriteInitialFields(value, shape, byFields);
        }

        WriteMembers(ExactFormat.Properties, value, shape, widens, member => IsWrittenAsProperty(member, value, shape, byFields));
        WriteFields(value, shape, byFields);
        Contracts.Run(shape.Contract.OnSerializedCallbacks, value, shapes.Settings);
    }

    private void WriteInitialFields(object value, TypeShape shape, bool byFields)
    {
        var before = defined.Count;
        WriteMembers(
            ExactFormat.InitialFields, value, shape, widens: false,
            member => !byFields && shape.InitializedMembers.Contains(member) && !plan.SetsDirectly(member)
                && initialFields.MustStore(shape, member, value));

        // A read may discard these objects, so nothing else must refer to them.
        while (defined.Count > before)
        {
            ids.Remove(defined.Pop());
        }
    }

    // Without a constructor, nothing would create the object's locks or assign its services.
    private void RequireNoConstructor(object value, TypeShape shape)
    {
        var needsConstructor = Array.Exists(shape.UnstoredFields, field => field.IsInitOnly && field.GetValue(value) is not null)
            || Array.Exists(shape.Members, member => shapes.HoldsResource(member, member.Get(value)));
        if (needsConstructor && Construction.ParameterlessOf(shape.Type) is null)
        {
            throw UnstorableValueException.Of(shape.Type);
        }
    }

    private static bool IsWrittenAsProperty(StateMember member, object owner, TypeShape shape, bool byFields)
    {
        if (member.Property is not { } property)
        {
            return false;
        }

        if (byFields)
        {
            return member.IsConverted;
        }

        return SetterProbe.For(shape.Type, property)?.MustCall(owner) != false;
    }

    private void WriteFields(object value, TypeShape shape, bool byFields)
    {
        if (shape.Conversion != Conversion.Application)
        {
            WriteMembers(ExactFormat.Fields, value, shape, widens: false, member => IsDirect(member) && !plan.SetsLate(member));
            WriteMembers(ExactFormat.LateFields, value, shape, widens: false, member => IsDirect(member) && plan.SetsLate(member));
        }

        bool IsDirect(StateMember member) =>
            member is { Storage: not null, IsConverted: false } && ((byFields && !member.MayCacheHashCode) || plan.SetsDirectly(member));
    }

    private void WriteMembers(string section, object owner, TypeShape shape, bool widens, Func<StateMember, bool> isSelected)
    {
        var path = cursor.Path;
        var isOpen = false;

        // Plain values come first, so that the object has its hash code before a cycle adds it to a set.
        foreach (var member in shape.Members.OrderBy(static one => one.IsComputed || !Scalars.Includes(one.Type)))
        {
            if (plan.Excludes(member) || member.IsPresent?.Invoke(owner) == false || !isSelected(member))
            {
                continue;
            }

            var value = member.Get(owner);
            if (shapes.HoldsResource(member, value))
            {
                continue;
            }

            Open();
            cursor.Path = path.To(member);
            json.WritePropertyName((section == ExactFormat.Properties ? member.Property : member.Storage)!.PropertyName!);
            WriteValue(value, Slot.Of(member, shape), widens);
            cursor.Path = path;
        }

        foreach (var member in write.TakeUnknown(owner))
        {
            if (member is JsonMember stored && stored.Section == section)
            {
                Open();
                UnknownWriter.Write(stored);
            }
        }

        if (isOpen)
        {
            json.WriteEndObject();
        }

        void Open()
        {
            if (!isOpen)
            {
                json.WriteStartObject(section);
                isOpen = true;
            }
        }
    }

    private void WriteCollection(object value, TypeShape shape, Slot slot, bool widens)
    {
        var collection = shape.Collection!;
        var items = collection.Enumerate(value);
        WriteComparers(collection.ComparersOf(value));
        if (value is Array { Rank: > 1 } array)
        {
            json.WritePropertyName(ExactFormat.Lengths);
            JsonSerializer.Serialize(json, Enumerable.Range(0, array.Rank).Select(array.GetLength));
        }

        var itemSlot = slot.ForItemsOf(shape);
        if (collection.KeyType is null && itemSlot == new Slot(typeof(byte)))
        {
            byte[] bytes = [.. items.Take(LargeState.MaxBytes + 1).Select(static item => (byte)item.Value!)];
            RequireBytes(bytes.Length);
            json.WriteBase64String(ExactFormat.Items, bytes);
            return;
        }

        // In a set, two numbers of different types would become one.
        widens &= collection.KeyType is not null || collection.ComparersOf(value).Length == 0;
        var path = cursor.Path;
        json.WriteStartArray(ExactFormat.Items);
        foreach (var (index, item) in items.Index())
        {
            cursor.Path = path.To(index);
            if (collection.KeyType is { } keyType)
            {
                WriteValue(item.Key, new(keyType), widens: false);
            }

            WriteValue(item.Value, itemSlot, widens);
        }

        json.WriteEndArray();
        cursor.Path = path;
    }

    private void WriteComparers(object?[] comparers)
    {
        if (comparers.Length == 0 || (!plan.StoresDefaultComparers && Array.TrueForAll(comparers, static one => one is null)))
        {
            return;
        }

        json.WriteStartArray(ExactFormat.Comparers);
        foreach (var comparer in comparers)
        {
            var name = Comparers.NameOf(comparer);
            if (name is null && CanStore(comparer!))
            {
                WriteValue(comparer, new(typeof(object)), widens: false);
            }
            else
            {
                json.WriteStringValue(name ?? ExactFormat.InitialComparer);
            }
        }

        json.WriteEndArray();
    }

    private bool CanStore(object comparer) =>
        shapes.Of(comparer.GetType()) is { IsPlatform: false } shape && binder.CanName(shape.Type)
        && shape.UnstoredFields.Length == 0 && Array.TrueForAll(shape.Members, static member => Scalars.Includes(member.Type));
}
