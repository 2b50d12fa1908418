using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace MultiDc.Client.Values;

/// <summary>
/// Lets a mutable object that a value refers to twice come back as one. Each copy is stored in full, so any reader understands the JSON,
/// and all get the same number: <c>"@shared":1</c> inside an object, or <c>"NAME@shared":1</c> beside a collection.
/// </summary>
internal static class SharedObjects
{
    public const string Suffix = "@shared";

    /// <summary>Adds the numbers to the JSON of the value.</summary>
    public static byte[] Mark(byte[] bytes, object value, JsonTypeInfo shape)
    {
        using var document = JsonShape.Parse(bytes, shape.Options);
        var occurrences = new Dictionary<object, List<ValueTree>>(ReferenceEqualityComparer.Instance);
        var dropped = new HashSet<ValueTree>();
        foreach (var node in ValueTree.Of(document.RootElement, shape, value)?.Flatten() ?? [])
        {
            // A read drops all copies but the first, so their contents need no marks.
            if (node.Parent is not null && dropped.Contains(node.Parent))
            {
                dropped.Add(node);
            }
            else if (node.Instance is { } instance && Members.IsMutable(instance) && !occurrences.TryAdd(instance, [node]))
            {
                occurrences[instance].Add(node);
                dropped.Add(node);
            }
        }

        var edits = new List<JsonEdit>();
        var extended = new HashSet<ValueTree>();
        foreach (var (number, copies) in occurrences.Values.Where(static copies => copies.Count > 1).Index())
        {
            foreach (var (holder, name) in copies.Select(PlaceOfMark).Where(static place => place.Holder is not null))
            {
                var comma = extended.Add(holder!) && holder!.Json.GetPropertyCount() == 0 ? "" : ",";
                var mark = Encoding.UTF8.GetBytes($"{comma}\"{JsonEncodedText.Encode(name)}\":{number + 1}");
                edits.Add(new(JsonShape.EndOf(holder!.Json, bytes), 0, mark));
            }
        }

        var marked = JsonShape.Edit(bytes, edits);
        LimitedJson.RequireFitting(marked.Length);
        return marked;
    }

    /// <summary>Replaces the later copies in a value that was read from the JSON by the first one.</summary>
    public static void Restore(ReadOnlyMemory<byte> bytes, object? value, JsonTypeInfo shape)
    {
        if (bytes.Span.IndexOf("@shared\":"u8) < 0)
        {
            return;
        }

        using var document = JsonShape.Parse(bytes, shape.Options);
        var firsts = new Dictionary<string, ValueTree>();
        foreach (var node in ValueTree.Of(document.RootElement, shape, value)?.Flatten() ?? [])
        {
            var (holder, name) = PlaceOfMark(node);
            if (node.Instance is not null && holder is not null && holder.Json.TryGetProperty(name, out var number)
                && !firsts.TryAdd($"{number}", node) && firsts[$"{number}"] is var first && AreEqual(first, node))
            {
                node.Replace?.Invoke(first.Instance!);
            }
        }
    }

    // A collection inside a collection has no place for a mark.
    private static (ValueTree? Holder, string Name) PlaceOfMark(ValueTree node)
    {
        if (IsObject(node))
        {
            return (node, Suffix);
        }

        return node.Parent is { } parent && IsObject(parent) ? (parent, node.Step + Suffix) : (null, "");

        static bool IsObject(ValueTree one) => one is { Info.Kind: JsonTypeInfoKind.Object, Json.ValueKind: JsonValueKind.Object };
    }

    // Another writer may have changed one copy and kept its mark.
    private static bool AreEqual(ValueTree first, ValueTree later) => first.Instance!.GetType() == later.Instance!.GetType()
        && UnknownMembers.Agrees(first.Json, later.Json, first.Info) && UnknownMembers.Agrees(later.Json, first.Json, first.Info)
        && first.IsInStoredOrder && later.IsInStoredOrder;
}
