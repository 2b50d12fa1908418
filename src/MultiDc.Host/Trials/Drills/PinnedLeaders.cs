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
        wasAuto = (await KeyspaceSettings.ReadAsync(stage, stage.Keyspace)).HasAutoLeaders;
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

    // It cannot be canceled, or the two changes could overtake each other.
    private async Task SetPolicyAsync(string policy)
    {
        try
        {
            await stage.System.AskAsync(
                CancellationToken.None,
                ["multidc", stage.System.FullDatacenters[0], "keyspace", "alter", stage.Keyspace, "--leaders", policy, "--timeout", "120"]);
        }
        catch (DrillFailedException exception)
        {
            stage.Tell($"could not set --leaders {policy} for keyspace '{stage.Keyspace}': {exception.Message}");
        }
    }
}
