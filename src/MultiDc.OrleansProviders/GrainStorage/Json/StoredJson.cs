using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json;
using JsonProperty = System.Text.Json.JsonProperty;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Finds the members that a read has skipped in the stored text, because only the text has their exact values.</summary>
internal sealed class StoredJson
{
    public const string Id = "$id";
    public const string Reference = "$ref";

    private static readonly JsonDocumentOptions Lenient =
        new() { MaxDepth = ExactFormat.MaxDepth, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    private readonly JsonElement root;
    private readonly Dictionary<string, JsonElement> definitions = [];

    // Both parsers meet the members in the same order. Newtonsoft.Json tells the position of each value's first token.
    private readonly List<(JsonProperty Member, JsonElement Owner)> members = [];
    private readonly List<(int Line, int Position)> positions = [];

    public StoredJson(ReadOnlyMemory<byte> content)
    {
        root = JsonElement.Parse(content.Span, Lenient);
        Collect(root);
        using var reader = CompatibleJson.ReaderOf(content);
        reader.MaxDepth = null;
        while (reader.Read())
        {
            if (reader.TokenType == JsonToken.PropertyName && reader.Read())
            {
                positions.Add((reader.LineNumber, reader.LinePosition));
            }
        }
    }

    /// <summary>The value of the first member, if it has this name.</summary>
    public static string? IdOf(JsonElement value, string name) =>
        value.EnumerateObject().Take(1).Where(one => one.NameEquals(name) && one.Value.ValueKind == JsonValueKind.String)
            .Select(static one => one.Value.GetString()).FirstOrDefault();

    /// <summary>The JSON with the names of this version, or null if no skipped member has only another spelling.</summary>
    public byte[]? Respell(List<SkippedMember> skipped)
    {
        Dictionary<int, string> names = [];
        HashSet<int> shown = [];
        foreach (var one in skipped)
        {
            if (FindNamesake(one) is { } name && IndexOf(one) is { } index && !members[index].Owner.TryGetProperty(name, out _))
            {
                var offset = OffsetOf(members[index].Member.Value);
                names[offset] = name;
                if (one.Getter is not null)
                {
                    shown.Add(offset);
                }
            }
        }

        return names.Count == 0 ? null : Rewrite(member => names.GetValueOrDefault(OffsetOf(member.Value), member.Name), WithoutType);

        // A getter may return another kind of collection than its field holds.
        JsonElement? WithoutType(JsonElement value, bool isInReplacement) =>
            shown.Contains(OffsetOf(value)) && IdOf(value, Id) is null && value.TryGetProperty("$values", out var items) ? items : null;
    }

    /// <summary>The JSON in which each missed object is also defined where it is first needed. Null if there is none.</summary>
    public byte[]? DefineMissed(ObjectIds ids)
    {
        var places = ids.Missed.Select(end => members.ElementAtOrDefault(~positions.BinarySearch(end) - 1).Owner)
            .Where(one => one.ValueKind == JsonValueKind.Object && IsUnread(IdOf(one, Reference))).Select(OffsetOf).ToHashSet();
        HashSet<string> defined = [];
        return places.Count == 0 ? null : Rewrite(static member => member.Name, Replace);

        bool IsUnread(string? id) => id is not null && !ids.Read.ContainsKey(id) && definitions.ContainsKey(id);

        JsonElement? Replace(JsonElement value, bool isInReplacement)
        {
            if ((IdOf(value, Reference) ?? IdOf(value, Id)) is not { } id || !(isInReplacement || places.Contains(OffsetOf(value))))
            {
                return null;
            }

            return IsUnread(id) && defined.Add(id) ? definitions[id] : JsonElement.Parse($$"""{"$ref":"{{JsonEncodedText.Encode(id)}}"}""");
        }
    }

    /// <summary>Null if the member was not read from this text, but from one that a converter has made.</summary>
    public JsonMember? Find(SkippedMember skipped, StoredSource source)
    {
        if (IndexOf(skipped) is not { } index)
        {
            return null;
        }

        var section = skipped.Name.Contains('.', StringComparison.Ordinal) ? ExactFormat.Fields : ExactFormat.Properties;
        if (skipped.Name.StartsWith(MemberNames.InitialMark))
        {
            section = ExactFormat.InitialFields;
        }

        return new(source, skipped.Name, section, members[index].Member.Value, definitions);
    }

    /// <summary>The name in this version of a member whose stored name differs only in case and underscores.</summary>
    public static string? FindNamesake(SkippedMember skipped)
    {
        var key = MemberNames.KeyOf(skipped.Name);
        return skipped.Contract.Properties
            .Where(one => !one.Ignored && (one.Writable || Contracts.ParameterFor(skipped.Contract, one) is not null))
            .Where(one => MemberNames.KeyOf(one.PropertyName!) == key || MemberNames.KeyOf(one.UnderlyingName!) == key)
            .OrderBy(one => one.PropertyName!.StartsWith(MemberNames.InitialMark) != skipped.Name.StartsWith(MemberNames.InitialMark))
            .FirstOrDefault()?.PropertyName;
    }

    private byte[] Rewrite(Func<JsonProperty, string> nameOf, Func<JsonElement, bool, JsonElement?> replace)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, new() { MaxDepth = ExactFormat.MaxDepth });
        Copy(root, isInReplacement: false);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();

        void Copy(JsonElement value, bool isInReplacement)
        {
            if (value.ValueKind == JsonValueKind.Object && replace(value, isInReplacement) is { } replacement)
            {
                value = replacement;
                isInReplacement = true;
            }

            if (value.ValueKind == JsonValueKind.Object)
            {
                writer.WriteStartObject();
                foreach (var member in value.EnumerateObject())
                {
                    writer.WritePropertyName(nameOf(member));
                    Copy(member.Value, isInReplacement);
                }

                writer.WriteEndObject();
            }
            else if (value.ValueKind == JsonValueKind.Array)
            {
                writer.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                {
                    Copy(item, isInReplacement);
                }

                writer.WriteEndArray();
            }
            else
            {
                writer.WriteRawValue(JsonMarshal.GetRawUtf8Value(value), skipInputValidation: true);
            }
        }
    }

    private int OffsetOf(JsonElement value) =>
        JsonMarshal.GetRawUtf8Value(root).Overlaps(JsonMarshal.GetRawUtf8Value(value), out var offset) ? offset : -1;

    private int? IndexOf(SkippedMember skipped) =>
        skipped.Token is IJsonLineInfo place && positions.BinarySearch((place.LineNumber, place.LinePosition)) is >= 0 and var index
        && members[index].Member.NameEquals(skipped.Name)
            ? index
            : null;

    private void Collect(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in value.EnumerateArray())
            {
                Collect(item);
            }
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            if (IdOf(value, Id) is { } id)
            {
                definitions[id] = value;
            }

            foreach (var member in value.EnumerateObject())
            {
                members.Add((member, value));
                Collect(member.Value);
            }
        }
    }
}
