using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json.Serialization;
using JsonProperty = Newtonsoft.Json.Serialization.JsonProperty;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>
/// Reads one exact copy. As in ordinary JSON, it reports the members that a class lacks, and new members keep their initial values.
/// </summary>
internal sealed class ExactReader(
    TypeShapes shapes, StateBinder binder, CompatibleJson ordinary, StateRead read, ExactCursor cursor, bool runsCallbacks)
{
    private readonly Dictionary<int, object> objects = [];
    private readonly HashSet<object> filled = new(ReferenceEqualityComparer.Instance);
    private readonly ConverterCalls converters = new(shapes.Settings, binder);
    private readonly StoredSource source = new(StoredForm.Exact, []);
    private Dictionary<string, JsonElement>? definitions;
    private JsonElement root;

    // An object can be defined under a member that is read later, or that its class lacks. Such a member outlives the document.
    private Dictionary<string, JsonElement> Definitions => definitions ??= DefinitionsIn(root.Clone(), []);

    public object? Read(ReadOnlyMemory<byte> content, Type type)
    {
        using var document = JsonDocument.Parse(content, new() { MaxDepth = ExactFormat.MaxDepth });
        root = document.RootElement;
        try
        {
            var state = ReadValue(root, new(type), default);
            if (definitions is not null)
            {
                foreach (var (id, value) in objects)
                {
                    source.Objects[id.ToString(CultureInfo.InvariantCulture)] = value;
                }
            }

            return state;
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

    private static Dictionary<string, JsonElement> DefinitionsIn(JsonElement node, Dictionary<string, JsonElement> found)
    {
        if (node.ValueKind == JsonValueKind.Array)
        {
            node.EnumerateArray().ToList().ForEach(item => DefinitionsIn(item, found));
        }
        else if (node.ValueKind == JsonValueKind.Object)
        {
            if (UnknownExactWriter.IdOf(node, ExactFormat.Id) is { } id)
            {
                found[id] = node;
            }

            node.EnumerateObject().ToList().ForEach(member => DefinitionsIn(member.Value, found));
        }

        return found;
    }

    private static JsonProperty? PropertyNamed(string name, TypeShape shape)
    {
        var properties = (shape.Contract as JsonObjectContract)?.Properties;
        return properties?.GetClosestMatchProperty(name)
            ?? Array.Find(shape.Members, one => one.Property is not null && MemberNames.AreAlike(one.Name, name))?.Property;
    }

    // A field that is stored under its own name does not also take the value of one that is spelled differently.
    private static StateMember? FieldNamed(string name, JsonElement node, string section, TypeShape shape) =>
        Array.Find(shape.Members, one => one.Storage?.PropertyName == name)
        ?? Array.Find(shape.Members, one => one is { Storage.PropertyName: { } own, Property: null } && MemberNames.AreAlike(own, name)
            && !Has(node.GetProperty(section), own));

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

            node = Has(node, ExactFormat.Reference) ? Definitions[id.GetRawText()] : node;
        }

        if (!node.TryGetProperty(ExactFormat.Type, out var name))
        {
            var isOrdinary = Has(node, ExactFormat.Ordinary) && (slot.Converter ?? slot.ItemConverter) is null;
            return isOrdinary ? ReadOrdinary(node, slot, place) : ReadConverted(node, slot, TakeToFill(place));
        }

        return Register(node, ReadDefinition(node, shapes.Of(binder.TypeOf(name.GetString()!, slot.PlainType)), slot, place));
    }

    // The member may have had another type when the state was written.
    private object? ReadScalar(string text, Slot slot) => Scalars.Includes(slot.PlainType)
        ? Parse(slot.PlainType, text)
        : ConvertText(text, slot);

    private object? ConvertText(string text, Slot slot) => slot.Type == typeof(object)
        ? text
        : converters.Read(JsonSerializer.Serialize(text), slot.Type, slot.Converter, null, isLiteral: true);

    private object? ReadConverted(JsonElement node, Slot slot, object? initial) =>
        converters.Read(TextOf(node.GetProperty(ExactFormat.Json)), slot.Type, slot.Converter, initial, Has(node, ExactFormat.Literal));

    private object Parse(Type type, string text)
    {
        var value = Scalars.Parse(type, text);
        return type.IsEnum && read.Enums is { } enums ? enums.Translate(value) : value;
    }

    private object? ReadOrdinary(JsonElement node, Slot slot, Place place)
    {
        var text = TextOf(node.GetProperty(ExactFormat.Json));
        var initial = TakeToFill(place);
        if (initial is null || shapes.Of(initial.GetType()) is not { Collection: not null } shape)
        {
            return ordinary.ReadPart(text, slot.Type, initial, read);
        }

        // The initial collection has the comparer.
        var stored = ordinary.ReadPart(text, slot.Type, null, read);
        if (stored?.GetType() != shape.Type || !CollectionBuilder.For(shape).CanFill)
        {
            return stored;
        }

        CollectionBuilder.For(shape).Fill(initial, shape.Collection.ItemsOf(stored));
        return initial;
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
            return Parse(shape.Type, TextOf(node.GetProperty(ExactFormat.Value)));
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
            ReadProperty(node, ExactFormat.Properties, stored, target, shape);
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
            var property = PropertyNamed(stored.Name, shape);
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

    private void ReadProperty(JsonElement node, string section, System.Text.Json.JsonProperty stored, object target, TypeShape shape)
    {
        var property = PropertyNamed(stored.Name, shape);
        if (property is { Ignored: true })
        {
            return;
        }

        var member = Array.Find(shape.Members, one => property is not null && one.Property == property);
        var isRestored = member is null ? property?.Writable == true : member.Role != MemberRole.Filled || member.IsPresent!(target);
        if (!isRestored && FieldNamed(stored.Name, node, section, shape) is { } field
            && property?.PropertyType!.IsAssignableFrom(field.Type) != false)
        {
            ReadMember(stored.Value, target, shape, field.Storage!, Slot.Of(field, shape));
        }
        else if (property is not null)
        {
            ReadMember(stored.Value, target, shape, property.Writable ? property : member?.Storage ?? property, Slot.Of(property, shape));
        }
        else if (read.PrecedesWrite && !shape.IsPlatform && !shape.Declares(stored.Name))
        {
            read.Unknown.Add((target, new JsonMember(source, stored.Name, section, stored.Value.Clone(), Definitions)));
        }
    }

    private void ReadInitialFields(JsonElement node, object target, TypeShape shape)
    {
        var path = cursor.Path;
        foreach (var stored in SectionOf(node, ExactFormat.InitialFields))
        {
            if (FieldNamed(stored.Name, node, ExactFormat.InitialFields, shape) is not { } member)
            {
                ReadProperty(node, ExactFormat.InitialFields, stored, target, shape);
                continue;
            }

            cursor.Path = path.To(member);
            if (InitialFields.Restore(shapes, member, target, ReadValue(stored.Value, Slot.Of(member, shape), default)))
            {
                cursor.Restored.Add(member);
            }

            cursor.Path = path;
        }
    }

    private void ReadFields(JsonElement node, string section, object target, TypeShape shape)
    {
        foreach (var stored in SectionOf(node, section))
        {
            if (FieldNamed(stored.Name, node, section, shape) is { } member)
            {
                ReadMember(stored.Value, target, shape, member.Storage!, Slot.Of(member, shape));
            }
            else if (shape.IsPlatform || (Has(node, ExactFormat.ByFields) && LacksField(node, shape)))
            {
                // A library may have renamed the field. Going on would silently reset the value.
                throw new InvalidOperationException($"{TypeNames.Short(shape.Type)} no longer has the stored field '{stored.Name}'.");
            }
            else
            {
                ReadProperty(node, section, stored, target, shape);
            }
        }
    }

    private static bool LacksField(JsonElement node, TypeShape shape) => Array.Exists(
        shape.Members,
        member => member is { Property: null, Role: MemberRole.Exposed, Storage: { } storage }
            && !SectionOf(node, ExactFormat.Fields).Any(one => MemberNames.AreAlike(one.Name, storage.PropertyName!)));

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
