namespace MultiDc.Upgrade.Tests;

/// <summary>Registers during an upgrade, through the command line.</summary>
internal static class RegisterSteps
{
    private const string Create = "keyspace create flags --registers --replicas dc2=1,dc3=1";

    /// <summary>The silo of dc1 must be of an earlier release, and the others of today's.</summary>
    public static async Task RequireRefusedCreationAsync(ThreeDatacenters system) =>
        RequireRefusal("is of an earlier release, which has no registers", await RunAsync(system, Release.Today, Create));

    private static void RequireRefusal(string reason, (int ExitCode, string Said) ended) =>
        Assert.True(ended.ExitCode != 0 && ended.Said.Contains(reason, StringComparison.Ordinal), $"it ended with {ended}");

    private static async Task<(int ExitCode, string Said)> RunAsync(ThreeDatacenters system, Release release, string command)
    {
        using var process =
            new TalkingProcess(release.Silo, [.. command.Split(' '), "--config", system.ClientConfigurationOf("dc2"), "--timeout", "60"]);
        return await process.EndAsync();
    }
}
