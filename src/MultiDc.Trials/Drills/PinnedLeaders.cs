using System.Text.Json;

namespace MultiDc.Trials.Drills;

/// <summary>
/// Suspends the leader policy <c>auto</c> for a drill that expects no elections. The drill's load would make the leaders gather, and each
/// handover raises the term just as an election does.
/// </summary>
internal sealed class PinnedLeaders(DrillStage stage) : IAsyncDisposable
{
    private bool wasAuto;

    public async Task PinAsync()
    {
        // More lines follow while the keyspace's replicas change.
        using var shown = JsonDocument.Parse((await RunAsync("show", ["--json"], stage.Stop)).Split('\n')[0]);
        wasAuto = shown.RootElement.TryGetProperty("leaderPolicy", out var policy) && policy.ValueEquals("auto");
        if (wasAuto)
        {
            stage.Tell($"keyspace '{stage.Keyspace}' has --leaders stay until the drill ends");
            await RunAsync("alter", ["--leaders", "stay"], stage.Stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (wasAuto)
            {
                await RunAsync("alter", ["--leaders", "auto"], CancellationToken.None);
            }
        }
        catch (DrillFailedException exception)
        {
            stage.Tell($"keyspace '{stage.Keyspace}' may still have --leaders stay: {exception.Message}");
        }
    }

    private Task<string> RunAsync(string command, string[] options, CancellationToken stop) => stage.System.AskAsync(
        stop, ["multidc", stage.System.FullDatacenters[0], "keyspace", command, stage.Keyspace, .. options, "--timeout", "120"]);
}
