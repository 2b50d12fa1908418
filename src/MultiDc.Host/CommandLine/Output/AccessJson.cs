using System.Text.Json;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>Users and their rights in JSON.</summary>
internal static class AccessJson
{
    public static void Write(Utf8JsonWriter json, AccessRole role)
    {
        json.WriteString("user", role.User);
        json.WriteBoolean("isAdministrator", false);
        json.WriteString("keyspace", role.Keyspace);
        json.WriteString("prefix", role.Prefix);
        json.WriteString("right", NameOf(role.Right));
    }

    public static void Write(Utf8JsonWriter json, CallerReport report)
    {
        json.WriteString("user", report.User);
        json.WriteString("mode", NameOf(report.Mode));
        json.WriteBoolean("isAdministrator", report.IsAdministrator);
        json.WriteNumber("remainingSeconds", Math.Floor(report.Remaining.TotalSeconds));
        json.WriteStartArray("roles");
        foreach (var role in report.Roles)
        {
            json.WriteStartObject();
            Write(json, role);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (report.Problem is { } problem)
        {
            json.WriteString("problem", problem);
        }
    }

    /// <summary>The name of a right or mode in commands and JSON.</summary>
    public static string NameOf(Enum value) => JsonNamingPolicy.CamelCase.ConvertName(value.ToString());
}
