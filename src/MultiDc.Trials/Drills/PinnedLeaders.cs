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
            stage.Tell($"keyspace '{stage.Keyspace}' has --leaders stay until the drill ends. If it is killed, set --leaders auto again");
            await SetPolicyAsync("stay");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (wasAuto)
        {
            await SetPolicyAsync("auto");
        }
    }

    // It cannot be canceled, or the two changes could overtake each other. Beside silos of release 0.3.0 it is refused, and not needed.
    private async Task SetPolicyAsync(string policy)
    {
        try
        {
            await RunAsync("alter", ["--leaders", policy], CancellationToken.None);
        }
        catch (DrillFailedException exception)
        {
            stage.Tell($"could not set --leaders {policy} for keyspace '{stage.Keyspace}': {exception.Message}");
        }
    }

    private Task<string> RunAsync(string command, string[] options, CancellationToken stop) => stage.System.AskAsync(
        stop, ["multidc", stage.System.FullDatacenters[0], "keyspace", command, stage.Keyspace, .. options, "--timeout", "120"]);
}
