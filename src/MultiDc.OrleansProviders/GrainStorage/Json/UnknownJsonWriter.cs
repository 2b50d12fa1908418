using System.Text.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Copies unknown members into ordinary JSON. Their objects get new ids, and all else stays as it was stored.</summary>
internal sealed class UnknownJsonWriter(JsonWriter json, ObjectIds known)
{
    private readonly Dictionary<(StoredSource Source, string Id), string> ids = [];

    public void Write(JsonMember member)
    {
        json.WritePropertyName(member.Name);
        WriteValue(member, member.Value);
    }

    public void WriteValue(JsonMember member, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            json.WriteStartObject();
            WriteContent(member, value);
            json.WriteEndObject();
        }
        else if (value.ValueKind == JsonValueKind.Array)
        {
            json.WriteStartArray();
            foreach (var item in value.EnumerateArray())
            {
                WriteValue(member, item);
            }

            json.WriteEndArray();
        }
        else
        {
            json.WriteRawValue(value.GetRawText());
        }
    }

    private void WriteContent(JsonMember member, JsonElement value)
    {
        var id = StoredJson.IdOf(value, StoredJson.Reference) ?? StoredJson.IdOf(value, StoredJson.Id);
        var hasId = id is not null && member.Definitions.ContainsKey(id);
        if (hasId)
        {
            if (FindWritten(member, id!) is { } written)
            {
                json.WritePropertyName(StoredJson.Reference);
                json.WriteValue(written);
                return;
            }

            value = member.Definitions[id!];
            json.WritePropertyName(StoredJson.Id);
            json.WriteValue(ids[(member.Source, id!)] = FormattableString.Invariant($"u{ids.Count + 1}"));
        }

        foreach (var property in value.EnumerateObject().Skip(hasId ? 1 : 0))
        {
            json.WritePropertyName(property.Name);
            WriteValue(member, property.Value);
        }
    }

    private string? FindWritten(JsonMember member, string id)
    {
        if (!member.Source.Objects.TryGetValue(id, out var live))
        {
            return ids.GetValueOrDefault((member.Source, id));
        }

        return known.Written.GetValueOrDefault(live) ?? throw UnknownMemberException.Of(member, "it shares an object with another member");
    }
}
