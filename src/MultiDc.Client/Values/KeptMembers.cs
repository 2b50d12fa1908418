using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// The unknown members of a value that was read, which its update writes back. Each goes to the successor of the object that it was stored
/// with: the same instance, else the object in the same member or dictionary entry, else an equal one.
/// </summary>
/// <param name="declared">The type that the value was read as.</param>
internal sealed class KeptMembers(Type declared)
{
    private readonly Dictionary<ValueTree, JsonProperty[]> unknown = [];
    private ValueTree? read;
    private string? problem;

    /// <summary>Call it before the application changes the value. Returns null if the type knows all members.</summary>
    /// <param name="stored">The JSON that was read, with today's names.</param>
    /// <param name="value">The value that was read from it.</param>
    /// <param name="json">The metadata of its type.</param>
    /// <param name="write">Serializes the value.</param>
    public static KeptMembers? Find(ReadOnlyMemory<byte> stored, object value, JsonTypeInfo json, Func<ReadOnlyMemory<byte>> write)
    {
        using var document = JsonShape.Parse(stored, json.Options);
        if (!UnknownMembers.AreIn(document.RootElement, JsonShape.Resolve(document.RootElement, json.Type, json.Options)))
        {
            return null;
        }

        var kept = new KeptMembers(json.Type);
        try
        {
            using var written = JsonShape.Parse(write(), json.Options);
            kept.read = ValueTree.Of(written.RootElement.Clone(), json, value);
            if ((kept.read is null ? "$" : UnknownMembers.Assign(document.RootElement.Clone(), kept.read, kept.unknown)) is { } path)
            {
                kept.problem = $"{path} was not read as it is stored";
            }
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // Only a write has to fail, and there may be none.
            kept.problem = exception.Message;
        }

        return kept;
    }

    /// <summary>Adds the unknown members to the JSON of the new value.</summary>
    /// <exception cref="ArgumentException">It is not certain where a member belongs, or the JSON becomes too large.</exception>
    public ReadOnlyMemory<byte> AddTo(ReadOnlyMemory<byte> bytes, object value, JsonTypeInfo json)
    {
        using var document = JsonShape.Parse(bytes, json.Options);
        if (problem is not null)
        {
            throw Refusal(problem);
        }

        if (ValueTree.Of(document.RootElement, json, value) is not { } written)
        {
            // A union may now have a case without members.
            return json.Kind == JsonTypeInfoKind.Union ? bytes : throw Refusal("a converter writes the new value");
        }

        var edits = new List<JsonEdit>();
        var length = (long)bytes.Length;
        foreach (var (node, origin) in FindOrigins(written, json.Type))
        {
            if (unknown.TryGetValue(origin, out var members) && InsertionOf(members, node) is [_, ..] insertion)
            {
                LimitedJson.RequireFitting(length += insertion.Length);
                edits.Add(new(JsonShape.EndOf(node.Json, bytes), 0, insertion));
            }
        }

        return JsonShape.Edit(bytes, edits);
    }

    private static ArgumentException Refusal(string reason) => new(
        $"The stored value has members that this version of its type does not know, and the update would lose them: {reason}. "
        + "Declare the members, or mark them [JsonIgnore] to remove them");

    private static byte[] InsertionOf(JsonProperty[] members, ValueTree node)
    {
        if (node.Info.Kind != JsonTypeInfoKind.Object || node.Json.TryGetProperty("$ref", out _))
        {
            return [];
        }

        // The new value can have another type, which may know the member.
        var names = node.Json.EnumerateObject().Select(static one => one.Name).ToHashSet();
        var text = string.Join(',', members.Where(one => !names.Contains(one.Name) && !UnknownMembers.IsKnown(one.Name, node.Info)));
        return Encoding.UTF8.GetBytes(text.Length > 0 && names.Count > 0 ? $",{text}" : text);
    }

    private Dictionary<ValueTree, ValueTree> FindOrigins(ValueTree written, Type writtenAs)
    {
        var (before, after) = (read!.Flatten(), written.Flatten());
        var instances = new Dictionary<object, ValueTree>(ReferenceEqualityComparer.Instance);
        foreach (var node in before.Where(static node => node is { Instance: not null, Info.Kind: JsonTypeInfoKind.Object }))
        {
            instances.TryAdd(node.Instance!, node);
        }

        var origins = after.Where(node => node.Instance is not null && instances.ContainsKey(node.Instance))
            .ToDictionary(static node => node, node => instances[node.Instance!]);
        var continued = origins.Values.ToHashSet();

        // If the declared types are the same, another type is another subtype or case.
        if (!origins.ContainsKey(written) && (written.Info.Type == read.Info.Type || writtenAs != declared))
        {
            Continue(written, read);
        }

        // Parents come first, so that an origin is passed down. What has moved is found by its content in the second pass.
        after.ForEach(ContinueChildren);
        ContinueEqual(after.Where(static node => node.Info.Kind == JsonTypeInfoKind.Object), before);
        after.ForEach(ContinueChildren);

        // An object may have been removed and another one added, or it may have been replaced by a changed copy.
        var newTypes = after.Where(node => !origins.ContainsKey(node)).Select(static node => node.Info.Type).ToHashSet();
        if (unknown.Keys.FirstOrDefault(node => !continued.Contains(node) && newTypes.Contains(node.Info.Type)) is { } gone)
        {
            throw Refusal($"{gone.Path} has '{unknown[gone][0].Name}', and a new object may or may not be a copy of it");
        }

        return origins;

        void Continue(ValueTree node, ValueTree origin)
        {
            origins[node] = origin;
            continued.Add(origin);
        }

        void ContinueChildren(ValueTree node)
        {
            if (!origins.TryGetValue(node, out var origin))
            {
                return;
            }

            foreach (var (name, child) in node.Named.Where(one => !origins.ContainsKey(one.Value)))
            {
                // If the containing types are the same, another type in the member is another subtype.
                if (origin.Named.TryGetValue(name, out var former) && !continued.Contains(former)
                    && (former.Info.Type == child.Info.Type || origin.Info.Type != node.Info.Type))
                {
                    Continue(child, former);
                }
            }

            ContinueEqual(node.Elements, origin.Elements);
        }

        void ContinueEqual(IEnumerable<ValueTree> nodes, IEnumerable<ValueTree> formers)
        {
            var free = formers.Where(former => !continued.Contains(former)).GroupBy(ContentOf)
                .ToDictionary(static group => group.Key, static group => new Queue<ValueTree>(group));
            foreach (var node in nodes.Where(node => free.Count > 0 && !origins.ContainsKey(node)))
            {
                if (free.TryGetValue(ContentOf(node), out var equal) && equal.TryDequeue(out var former))
                {
                    Continue(node, former);
                }
            }
        }

        static (Type Type, string Json) ContentOf(ValueTree node) => (node.Info.Type, node.Json.GetRawText());
    }
}
