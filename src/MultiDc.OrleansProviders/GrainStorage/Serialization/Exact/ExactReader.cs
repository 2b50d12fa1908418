using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Serialization;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>
/// Reads one exact copy. As in ordinary JSON, it skips members that a class has lost, and new members keep their initial values.
/// </summary>
internal sealed class ExactReader(TypeShapes shapes, StateBinder binder, ExactCursor cursor, bool runsCallbacks)
{
    private readonly Dictionary<int, object> objects = [];
    private readonly HashSet<object> filled = new(ReferenceEqualityComparer.Instance);
    private readonly ConverterCalls converters = new(shapes.Settings, binder);
    private Dictionary<int, JsonElement>? definitions;
    private JsonElement root;

    public object? Read(ReadOnlyMemory<byte> content, Type type)
    {
        using var document = JsonDocument.Parse(content, new() { MaxDepth = ExactFormat.MaxDepth });
        root = document.RootElement;
        try
        {
            return ReadValue(root, new(type), default);
        }
        finally
        {
            SharedValues.Forget();
        }
    }

    private static bool Has(JsonElement node, string name) => node.TryGetProperty(name, out _);

    private static string TextOf(JsonElement node) => node.ValueKind == JsonValueKind.String
        ? node.GetString()!
        : new string(MemoryMarshal.Cast<byte, char>(node.GetProperty(ExactFormat.Utf16).GetBytesFromBase64()));

    private static IEnumerable<System.Text.Json.JsonProperty> SectionOf(JsonElement node, string name) =>
        node.TryGetProperty(name, out var section) ? section.EnumerateObject() : Enumerable.Empty<System.Text.Json.JsonProperty>();

    private object? ReadValue(JsonElement node, Slot slot, Place place)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (node.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        if (node.ValueKind == JsonValueKind.String || Has(node, ExactFormat.Utf16))
        {
            return ReadScalar(TextOf(node), slot);
        }

        if (node.TryGetProperty(ExactFormat.Reference, out var id) || node.TryGetProperty(ExactFormat.Id, out id))
        {
            if (objects.TryGetValue(id.GetInt32(), out var known))
            {
                return known;
            }

            node = Has(node, ExactFormat.Reference) ? DefinitionOf(id.GetInt32()) : node;
        }

        if (!node.TryGetProperty(ExactFormat.Type, out var name))
        {
            return ReadConverted(node, slot, TakeToFill(place));
        }

        return Register(node, ReadDefinition(node, shapes.Of(binder.TypeOf(name.GetString()!, slot.PlainType)), slot, place));
    }

    // The member may have had another type when the state was written.
    private object? ReadScalar(string text, Slot slot) => Scalars.Includes(slot.PlainType)
        ? Scalars.Parse(slot.PlainType, text)
        : ConvertText(text, slot);

    private object? ConvertText(string text, Slot slot) => slot.Type == typeof(object)
        ? text
        : converters.Read(JsonSerializer.Serialize(text), slot.Type, slot.Converter, null, isLiteral: true);

    private object? ReadConverted(JsonElement node, Slot slot, object? initial) =>
        converters.Read(TextOf(node.GetProperty(ExactFormat.Json)), slot.Type, slot.Converter, initial, Has(node, ExactFormat.Literal));

    // An object can be defined under a member that is read later, or that its class has lost.
    private JsonElement DefinitionOf(int id)
    {
        if (definitions is null)
        {
            definitions = [];
            Collect(root);
        }

        return definitions[id];

        void Collect(JsonElement node)
        {
            if (node.ValueKind == JsonValueKind.Array)
            {
                node.EnumerateArray().ToList().ForEach(Collect);
            }
            else if (node.ValueKind == JsonValueKind.Object)
            {
                if (node.TryGetProperty(ExactFormat.Id, out var own) && own.ValueKind == JsonValueKind.Number)
                {
                    definitions[own.GetInt32()] = node;
                }

                node.EnumerateObject().ToList().ForEach(member => Collect(member.Value));
            }
        }
    }

    private object Register(JsonElement node, object value)
    {
        if (node.TryGetProperty(ExactFormat.Id, out var id))
        {
            objects[id.GetInt32()] = value;
        }

        return value;
    }

    private object ReadDefinition(JsonElement node, TypeShape shape, Slot slot, Place place)
    {
        if (Has(node, ExactFormat.Json))
        {
            var converted = Register(node, Run(shape, () => ReadConverted(node, new(shape.Type), null))!);
            ReadFields(node, ExactFormat.Fields, converted, shape);
            return converted;
        }

        if (shape.Kind == ShapeKind.Scalar)
        {
            return Scalars.Parse(shape.Type, TextOf(node.GetProperty(ExactFormat.Value)));
        }

        if (shape.Surrogate is { } surrogate)
        {
            var content = new Slot(surrogate.ContentType, ItemConverter: slot.ItemConverter);
            return surrogate.FromContent(ReadValue(node.GetProperty(ExactFormat.Value), content, default));
        }

        HashSet<string> arguments = [];
        var target = Register(node, Create(node, shape, slot, place, arguments));
        ReadInitialFields(node, target, shape);
        if (shape.Collection is null)
        {
            Contracts.Run(shape.Contract.OnDeserializingCallbacks, target, shapes.Settings);
        }

        foreach (var stored in SectionOf(node, ExactFormat.Properties).Where(one => !arguments.Contains(one.Name)))
        {
            ReadProperty(stored.Name, stored.Value, target, shape);
        }

        ReadFields(node, ExactFormat.Fields, target, shape);
        if (runsCallbacks && shape.HasCallback)
        {
            Contracts.Run(shape.Contract.OnDeserializedCallbacks, target, shapes.Settings);
        }

        ReadFields(node, ExactFormat.LateFields, target, shape);
        return ConstantFor(node, shape, target) ?? target;
    }

    private object? ConstantFor(JsonElement node, TypeShape shape, object stored)
    {
        if (!node.TryGetProperty(ExactFormat.Constant, out var name))
        {
            return null;
        }

        var constant = shape.Constants.FirstOrDefault(one => name.ValueEquals(one.Value)).Key;
        return StateComparer.Compare(shapes, stored, constant).Count == 0 ? constant : null;
    }

    private object Create(JsonElement node, TypeShape shape, Slot slot, Place place, HashSet<string> arguments)
    {
        if (Has(node, ExactFormat.ByFields))
        {
            return Construction.ParameterlessOf(shape.Type)?.Invoke(null) ?? Construction.Allocate(shape.Type);
        }

        if (shape.Collection is not null)
        {
            return Has(node, ExactFormat.Items) ? ReadCollection(node, shape, slot, place) : Activator.CreateInstance(shape.Type)!;
        }

        if (place.Initial?.GetType() == shape.Type && TakeToFill(place) is { } initial)
        {
            return initial;
        }

        var contract = (JsonObjectContract)shape.Contract;
        return Contracts.NeedsArguments(contract) ? Construct(node, shape, contract, arguments) : Run(shape, contract.DefaultCreator!);
    }

    private object Construct(JsonElement node, TypeShape shape, JsonObjectContract contract, HashSet<string> used)
    {
        var constructor = Run(shape, () => Construction.ConstructorOf(contract));

        // The object exists before its constructor runs, because an argument may refer back to it.
        var target = Register(node, Construction.Allocate(shape.Type));
        var values = new object?[contract.CreatorParameters.Count];
        var path = cursor.Path;
        foreach (var stored in SectionOf(node, ExactFormat.Properties))
        {
            var property = contract.Properties.GetClosestMatchProperty(stored.Name);
            var parameter = property is null
                ? contract.CreatorParameters.GetClosestMatchProperty(stored.Name)
                : Contracts.ParameterFor(contract, property);
            if (parameter is { Ignored: false })
            {
                MoveTo(shape, property);
                var value = ReadValue(stored.Value, Slot.Of(property ?? parameter, shape), default);
                cursor.Path = path;
                values[contract.CreatorParameters.IndexOf(parameter)] = value;
                used.Add(stored.Name);
            }
        }

        Run(shape, () => constructor.Invoke(target, values));
        return target;
    }

    private void MoveTo(TypeShape shape, JsonProperty? property)
    {
        var member = Array.Find(shape.Members, one => property is not null && (one.Property == property || one.Storage == property));
        if (member is not null)
        {
            cursor.Path = cursor.Path.To(member);
        }
    }

    private void ReadProperty(string name, JsonElement node, object target, TypeShape shape)
    {
        if ((shape.Contract as JsonObjectContract)?.Properties.GetClosestMatchProperty(name) is not { Ignored: false } property)
        {
            return;
        }

        var storage = Array.Find(shape.Members, one => one.Property == property)?.Storage;
        ReadMember(node, target, shape, property.Writable ? property : storage ?? property, Slot.Of(property, shape));
    }

    private void ReadInitialFields(JsonElement node, object target, TypeShape shape)
    {
        var path = cursor.Path;
        foreach (var stored in SectionOf(node, ExactFormat.InitialFields))
        {
            if (Array.Find(shape.InitializedMembers, one => stored.NameEquals(one.Storage!.PropertyName)) is { } member)
            {
                cursor.Path = path.To(member);
                if (InitialFields.Restore(shapes, member, target, ReadValue(stored.Value, Slot.Of(member, shape), default)))
                {
                    cursor.Restored.Add(member);
                }

                cursor.Path = path;
            }
        }
    }

    private void ReadFields(JsonElement node, string section, object target, TypeShape shape)
    {
        foreach (var stored in SectionOf(node, section))
        {
            if (Array.Find(shape.Members, one => one.Storage is not null && stored.NameEquals(one.Storage.PropertyName)) is { } member)
            {
                ReadMember(stored.Value, target, shape, member.Storage!, Slot.Of(member, shape));
            }
            else if (shape.IsPlatform || (Has(node, ExactFormat.ByFields) && LacksField(node, shape)))
            {
                // A library may have renamed the field. Skipping it would silently reset the value.
                throw new InvalidOperationException($"{TypeNames.Short(shape.Type)} no longer has the stored field '{stored.Name}'.");
            }
            else
            {
                ReadProperty(stored.Name, stored.Value, target, shape);
            }
        }
    }

    private static bool LacksField(JsonElement node, TypeShape shape) => Array.Exists(
        shape.Members,
        member => member is { Property: null, Role: MemberRole.Exposed, Storage: { } storage }
            && !SectionOf(node, ExactFormat.Fields).Any(one => one.NameEquals(storage.PropertyName)));

    private void ReadMember(JsonElement node, object target, TypeShape shape, JsonProperty member, Slot slot)
    {
        var path = cursor.Path;
        MoveTo(shape, member);
        var mayBeFilled = node.ValueKind == JsonValueKind.Object && member.Readable;
        var initial = mayBeFilled ? Contracts.TryGet(() => member.ValueProvider!.GetValue(target)) : null;
        var value = member.Writable || initial is not null ? ReadValue(node, slot, new(member, target, initial)) : null;
        var fits = value is not null || !slot.Type.IsValueType || slot.Type != slot.PlainType;
        if (member.Writable && fits && (value is null || value != initial))
        {
            cursor.Running = shape;
            member.ValueProvider!.SetValue(target, value);
            member.SetIsSpecified?.Invoke(target, true);
            cursor.Running = null;
        }

        cursor.Path = path;
    }

    private object ReadCollection(JsonElement node, TypeShape shape, Slot slot, Place place)
    {
        var stored = node.GetProperty(ExactFormat.Items);
        if (shape.Type.IsArray)
        {
            return ReadArray(node, stored, shape, slot);
        }

        var builder = CollectionBuilder.For(shape);
        var hasInitial = place.Initial is not null && shapes.Of(place.Initial.GetType()).StoredType == shape.Type;
        var initialComparers = hasInitial ? shapes.Of(place.Initial!.GetType()).Collection!.ComparersOf(place.Initial) : [];
        var comparers = ReadComparers(node, initialComparers);
        if (!builder.CanFill)
        {
            var all = ReadItems(stored, shape, slot);
            return Run(shape, () => builder.Create(all, comparers));
        }

        // The initial collection may have event handlers.
        var suits = place.Initial?.GetType() == shape.Type
            && initialComparers.Index().All(one => IsSameComparer(one.Item, comparers.ElementAtOrDefault(one.Index)));
        var initial = suits ? TakeToFill(place) : null;
        var collection = Register(node, initial ?? Run(shape, () => builder.CreateEmpty(comparers)));
        var items = ReadItems(stored, shape, slot);
        cursor.Running = shape;
        builder.Fill(collection, items);
        cursor.Running = null;
        return collection;
    }

    private bool IsSameComparer(object? initial, object? stored) =>
        Equals(initial, stored)
            || (Comparers.NameOf(stored) is null && StateComparer.Compare(shapes, stored, initial).Count == 0);

    private Array ReadArray(JsonElement node, JsonElement items, TypeShape shape, Slot slot)
    {
        var count = items.ValueKind == JsonValueKind.String ? items.GetBytesFromBase64().Length : items.GetArrayLength();
        var lengths = node.TryGetProperty(ExactFormat.Lengths, out var stored) ? stored.Deserialize<int[]>()! : [count];
        if (lengths.Aggregate(1L, static (product, length) => checked(product * length)) != count)
        {
            throw new FormatException("The lengths of an array do not match its items.");
        }

        var array = Array.CreateInstanceFromArrayType(shape.Type, lengths);
        Register(node, array);
        CollectionBuilder.FillArray(array, ReadItems(items, shape, slot));
        return array;
    }

    private object?[] ReadComparers(JsonElement node, object?[] initial)
    {
        return node.TryGetProperty(ExactFormat.Comparers, out var stored) ? [.. stored.EnumerateArray().Select(ReadComparer)] : initial;

        object? ReadComparer(JsonElement one, int index)
        {
            if (one.ValueKind != JsonValueKind.String)
            {
                return ReadValue(one, new(typeof(object)), default);
            }

            return one.ValueEquals(ExactFormat.InitialComparer) ? initial.ElementAtOrDefault(index) : Comparers.FromName(one.GetString()!);
        }
    }

    private List<Item> ReadItems(JsonElement stored, TypeShape shape, Slot slot)
    {
        if (stored.ValueKind == JsonValueKind.String)
        {
            return [.. stored.GetBytesFromBase64().Select(static one => new Item(null, one))];
        }

        var path = cursor.Path;
        var itemSlot = slot.ForItemsOf(shape);
        List<Item> items = [];
        var nodes = stored.EnumerateArray();
        while (nodes.MoveNext())
        {
            cursor.Path = path.To(items.Count);
            object? key = null;
            if (shape.Collection!.KeyType is { } keyType)
            {
                key = ReadValue(nodes.Current, new(keyType), default);
                nodes.MoveNext();
            }

            items.Add(new(key, ReadValue(nodes.Current, itemSlot, default)));
        }

        cursor.Path = path;
        return items;
    }

    private T Run<T>(TypeShape shape, Func<T> code)
    {
        cursor.Running = shape;
        var result = code();
        cursor.Running = null;
        return result;
    }

    // Returns the initial value, cleared if it is a collection, or null if it must be replaced. Two members can begin with the same one.
    private object? TakeToFill(Place place)
    {
        if (place is not { Member: { } member, Owner: { } owner, Initial: { } initial } || !filled.Add(initial))
        {
            return null;
        }

        return InitialValues.PrepareToFill(member, member.ValueProvider!, owner, initial) ? initial : null;
    }

    /// <summary>The member that receives a value, and what its initializer has put there.</summary>
    private readonly record struct Place(JsonProperty? Member, object? Owner, object? Initial);
}
