using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>An object or collection of a value, together with the JSON that was written for it.</summary>
internal sealed class ValueTree
{
    private readonly bool isInUnion;

    private ValueTree(JsonElement json, JsonTypeInfo info, object? instance, ValueTree? parent, string step)
    {
        Json = json;
        Info = info;
        Parent = parent;
        Step = step;
        Instance = Unwrap(instance, info);
        isInUnion = Instance != instance;
        if (info.Kind == JsonTypeInfoKind.Object)
        {
            AddMembers();
        }
        else
        {
            AddItems();
        }
    }

    public JsonElement Json { get; }

    public JsonTypeInfo Info { get; }

    public object? Instance { get; }

    public ValueTree? Parent { get; }

    /// <summary>The name, key or index within the parent.</summary>
    public string Step { get; }

    public string Path => Parent switch
    {
        null => Step,
        { Info.Kind: JsonTypeInfoKind.Object } => $"{Parent.Path}.{Step}",
        _ => $"{Parent.Path}[{Step}]",
    };

    /// <summary>Puts another instance in this one's place. Null if the parent does not allow that.</summary>
    public Action<object>? Replace
    {
        get => isInUnion ? null : field;
        private set;
    }

    /// <summary>False if a collection above this node may enumerate its items in another order than they were read in.</summary>
    public bool IsInStoredOrder => Parent is null
        || (Parent.IsInStoredOrder && (Parent.Info.Kind == JsonTypeInfoKind.Object || Parent.Instance is IList
            || (Parent.Instance is { } items && Members.IsGeneric(items.GetType(), typeof(Dictionary<,>)))));

    /// <summary>The members of an object, or the entries of a dictionary.</summary>
    public Dictionary<string, ValueTree> Named { get; } = [];

    /// <summary>The elements of a collection.</summary>
    public List<ValueTree> Elements { get; } = [];

    /// <summary>Returns null if a converter has written the whole value.</summary>
    public static ValueTree? Of(JsonElement json, JsonTypeInfo declared, object? value) =>
        JsonShape.Resolve(json, declared.Type, declared.Options) is { } info ? new(json, info, value, null, "$") : null;

    /// <summary>This node and all below it, each before its children.</summary>
    public List<ValueTree> Flatten()
    {
        List<ValueTree> all = [this];
        for (var at = 0; at < all.Count; at++)
        {
            all.AddRange(all[at].Named.Values.Concat(all[at].Elements));
        }

        return all;
    }

    // The JSON of a union is that of its case.
    private static object? Unwrap(object? instance, JsonTypeInfo info)
    {
        if (instance is null || info.Type.IsInstanceOfType(instance))
        {
            return instance;
        }

        return info.Options.TryGetTypeInfo(instance.GetType(), out var outer) && outer.UnionDeconstructor is { } deconstruct
            ? Unwrap(deconstruct(instance).CaseValue, info)
            : null;
    }

    private static object? PartOf(object? entry, string name) => entry?.GetType().GetProperty(name)?.GetValue(entry);

    private void AddMembers()
    {
        if (Json.ValueKind != JsonValueKind.Object)
        {
            return;
        }

        foreach (var written in Json.EnumerateObject())
        {
            if (JsonShape.FindMember(Info, written.Name) is { } member && !Members.IsComputed(member)
                && JsonShape.Resolve(written.Value, member) is { } info)
            {
                var instance = Instance is null ? null : member.Get?.Invoke(Instance);
                Named[member.Name] = new(written.Value, info, instance, this, member.Name)
                {
                    Replace = Instance is not (null or ValueType) && member.Set is { } set ? other => set(Instance, other) : null,
                };
            }
        }
    }

    // Items are enumerated in the order in which they were written.
    private void AddItems()
    {
        var instances = (Instance as IEnumerable)?.Cast<object?>().ToList() ?? [];
        if (Info.Kind == JsonTypeInfoKind.Dictionary && Json.ValueKind == JsonValueKind.Object)
        {
            // Metadata such as "$id" precedes the entries.
            var index = instances.Count - Json.GetPropertyCount();
            foreach (var entry in Json.EnumerateObject())
            {
                var pair = instances.ElementAtOrDefault(index++);
                if (ChildOf(entry.Value, PartOf(pair, "Value"), entry.Name) is { } child)
                {
                    child.Replace = Instance is IDictionary { IsReadOnly: false } map ? other => map[PartOf(pair, "Key")!] = other : null;
                    Named[entry.Name] = child;
                }
            }

            return;
        }

        foreach (var (index, item) in JsonShape.ItemsOf(Json, Info).Index())
        {
            if (ChildOf(item, instances.ElementAtOrDefault(index), $"{index}") is { } child)
            {
                child.Replace = Instance is IList { IsReadOnly: false } list ? other => list[index] = other : null;
                Elements.Add(child);
            }
        }
    }

    private ValueTree? ChildOf(JsonElement item, object? instance, string step) =>
        JsonShape.Resolve(item, Info.ElementType!, Info.Options) is { } info ? new(item, info, instance, this, step) : null;
}
