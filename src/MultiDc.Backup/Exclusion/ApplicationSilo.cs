using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Backup.Exclusion;

/// <summary>A running silo of an Orleans application, as the Orleans providers record it. Pure.</summary>
/// <param name="Record">Its SiloRecord, or its RunningSilo if it has no global grains.</param>
/// <param name="Report">Its SiloReport. Null until it has stored one.</param>
internal sealed record ApplicationSilo(JsonNode Record, JsonNode? Report)
{
    private JsonNode? Keyspaces => Report?["classes"]?["keyspaces"];

    /// <summary>The JSON after the version of a value. That of a lock begins with another word.</summary>
    /// <exception cref="BackupException">It has another format.</exception>
    public static JsonNode Parse(KeyValueEntry entry)
    {
        var text = Encoding.UTF8.GetString(entry.Value.Span);
        text = HeldLocks.IsPlace(entry.Key.Span) ? text[(text.IndexOf(' ') + 1)..] : text;
        try
        {
            return (text.StartsWith("1:{", StringComparison.Ordinal) ? JsonNode.Parse(text[2..]) : null) ?? throw new JsonException();
        }
        catch (JsonException exception)
        {
            var why = $"the record {Shown.Quoted(entry.Key.Span)} of a running silo cannot be read. Use the program of that silo's release";
            throw new BackupException(BackupError.Rejected, why, exception);
        }
    }

    /// <summary>False only if it has said that it stores nothing there.</summary>
    public bool MayUse(string keyspace) => Keyspaces is null || Keyspaces[keyspace] is not null;

    public bool HasConfirmed(string hold) => TextsOf(Report?["holds"]).Contains(hold);

    /// <summary>Why this silo with a lease cannot keep the grains inactive. Null if it can, or has not reported yet.</summary>
    public string? FindObstacle(string keyspace, HeldGrains grains) => Report is not null && Keyspaces is null
        ? $"{this} runs release {SiloProtocol.MinimumRelease}, which cannot hold grains for a restore. Upgrade or stop it first"
        : DescribeNotGlobal(TextsOf(Keyspaces?[keyspace]), grains);

    /// <summary>The same for a silo without global grains.</summary>
    public string? FindObstacle(HeldGrains grains) =>
        DescribeNotGlobal(TextsOf(Record["unmarked"]).Concat(TextsOf(Record["marked"])), grains);

    public override string ToString() => $"silo {Record["address"]} of cluster {Shown.Quoted($"{Record["cluster"]}")}";

    private static IEnumerable<string> TextsOf(JsonNode? array) => (array as JsonArray ?? []).Select(static one => $"{one}");

    private string? DescribeNotGlobal(IEnumerable<string> types, HeldGrains grains) => types.FirstOrDefault(grains.HasType) is { } type
        ? $"{this} runs the grain type {Shown.Quoted(type)}, which is not global, so its grains would keep their state in memory. "
            + "Make the class global, or stop the silos that have it"
        : null;
}
