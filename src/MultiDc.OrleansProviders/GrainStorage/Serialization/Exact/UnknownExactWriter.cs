using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Copies unknown members into an exact copy. Their objects get negative ids, and all else stays as it was stored.</summary>
/// <param name="json">Receives the members.</param>
/// <param name="writeKnown">Writes an object of the state that such a member refers to.</param>
internal sealed class UnknownExactWriter(Utf8JsonWriter json, Action<object> writeKnown)
{
    private readonly Dictionary<(StoredSource Source, string Id), int> ids = [];

    /// <summary>Null unless the node is an object with this member as a number. The members in a section are never numbers.</summary>
    public static string? IdOf(JsonElement node, string name) =>
        node.ValueKind == JsonValueKind.Object && node.TryGetProperty(name, out var id) && id.ValueKind == JsonValueKind.Number
            ? id.GetRawText()
            : null;

    public void Write(JsonMember member)
    {
        json.WritePropertyName(member.Name.TrimStart(MemberNames.InitialMark));
        if (member.Source.Form == StoredForm.Exact || member.Value.ValueKind == JsonValueKind.Null)
        {
            WriteValue(member, member.Value);
            return;
        }

        using var text = new StringWriter(CultureInfo.InvariantCulture);
        using var writer = new DepthLimitedWriter(text, maxDepth: null);
        new UnknownJsonWriter(writer, new()).WriteValue(member, member.Value);
        json.WriteStartObject();
        json.WriteString(ExactFormat.Json, text.ToString());
        json.WriteBoolean(ExactFormat.Ordinary, true);
        json.WriteEndObject();
    }

    private void WriteValue(JsonMember member, JsonElement node)
    {
        if (node.ValueKind == JsonValueKind.Object)
        {
            WriteObject(member, node);
        }
        else if (node.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            foreach (var item in node.EnumerateArray())
            {
                WriteValue(member, item);
            }

            json.WriteEndArray();
        }
        else
        {
            json.WriteRawValue(JsonMarshal.GetRawUtf8Value(node), skipInputValidation: true);
        }
    }

    private void WriteObject(JsonMember member, JsonElement node)
    {
        var id = IdOf(node, ExactFormat.Reference) ?? IdOf(node, ExactFormat.Id);
        if (id is not null && member.Source.Objects.TryGetValue(id, out var known))
        {
            writeKnown(known);
            return;
        }

        json.WriteStartObject();
        if (id is null)
        {
            WriteMembers(member, node.EnumerateObject());
        }
        else if (ids.TryGetValue((member.Source, id), out var written))
        {
            json.WriteNumber(ExactFormat.Reference, written);
        }
        else
        {
            json.WriteNumber(ExactFormat.Id, ids[(member.Source, id)] = -1 - ids.Count);
            WriteMembers(member, member.Definitions[id].EnumerateObject().Where(static one => !one.NameEquals(ExactFormat.Id)));
        }

        json.WriteEndObject();
    }

    private void WriteMembers(JsonMember member, IEnumerable<JsonProperty> properties)
    {
        foreach (var property in properties)
        {
            json.WritePropertyName(property.Name);
            WriteValue(member, property.Value);
        }
    }
}
