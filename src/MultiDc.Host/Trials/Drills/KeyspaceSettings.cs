using System.Text.Json;

namespace MultiDc.Trials.Drills;

/// <summary>The settings of a keyspace that drills depend on.</summary>
internal sealed record KeyspaceSettings(bool HasAutoLeaders, bool FollowerCommits)
{
    public static async Task<KeyspaceSettings> ReadAsync(DrillStage stage, string keyspace)
    {
        var output = await stage.System.AskAsync(
            stage.Stop, "multidc", stage.System.FullDatacenters[0], "keyspace", "show", keyspace, "--json", "--timeout", "120");

        // More lines follow while the keyspace's replicas change.
        using var shown = JsonDocument.Parse(output.Split('\n')[0]);
        return new(
            shown.RootElement.TryGetProperty("leaderPolicy", out var policy) && policy.ValueEquals("auto"),
            shown.RootElement.TryGetProperty("followerCommits", out var option) && option.GetBoolean());
    }
}
