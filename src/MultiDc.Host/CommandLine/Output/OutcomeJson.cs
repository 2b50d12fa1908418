using System.Text.Json;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>What came of an operation, and the entries that it returned, in JSON.</summary>
internal static class OutcomeJson
{
    public static void Write(Utf8JsonWriter json, WriteResult result, (string What, string Name)? of = null)
    {
        json.WriteString("outcome", result is Applied ? "applied" : NameOf(result.GetType().Name));
        if (of is var (what, name))
        {
            json.WriteString(what, name);
        }

        if (result is AppliedNumber number)
        {
            json.WriteNumber("number", number.Number);
        }

        switch (result)
        {
            case Applied applied:
                json.WriteNumber("revision", applied.Revision.Value);
                break;
            case Rejected rejected:
                WriteReason(json, rejected.Reason, rejected.Detail);
                break;
            case Unknown unknown:
                json.WriteString("detail", unknown.Detail);
                break;
        }
    }

    public static void WriteEntry(Utf8JsonWriter json, KeyValueEntry entry)
    {
        JsonLine.WriteBytes(json, "key", entry.Key.Span);
        JsonLine.WriteBytes(json, "value", entry.Value.Span);
        json.WriteNumber("createRevision", entry.CreateRevision.Value);
        json.WriteNumber("modifyRevision", entry.ModifyRevision.Value);
        json.WriteNumber("version", entry.Version);
    }

    public static void WriteToken(Utf8JsonWriter json, SessionToken? token)
    {
        if (token is not null)
        {
            json.WriteString("session", token.ToString());
        }
    }

    public static void WriteReason(Utf8JsonWriter json, RejectionReason reason, string detail)
    {
        json.WriteString("reason", NameOf(reason.ToString()));
        json.WriteString("detail", detail);
    }

    /// <summary>The name of a value in JSON.</summary>
    public static string NameOf(string name) => JsonNamingPolicy.CamelCase.ConvertName(name);
}
