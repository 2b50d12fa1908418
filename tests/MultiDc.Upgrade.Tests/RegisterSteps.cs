using MultiDc.Testing.Cluster;

namespace MultiDc.Upgrade.Tests;

/// <summary>Registers during and after an upgrade, through the command lines of two releases.</summary>
internal static class RegisterSteps
{
    // A majority of these two needs the acceptor in dc3, whose store is PostgreSQL.
    private const string Create = "keyspace create flags --registers --replicas dc2=1,dc3=1";

    /// <summary>The silo of dc1 must be of an earlier release, and the others of today's.</summary>
    public static async Task RequireRefusedCreationAsync(ThreeDatacenters system) =>
        RequireRefusal("is of an earlier release, which has no registers", await RunAsync(system, Release.Today, Create));

    /// <summary>All silos must be of today's release.</summary>
    public static async Task CreateAndUseAsync(ThreeDatacenters system)
    {
        // The ring may learn late that the last silo was replaced.
        await RepeatAsync(system, Create);

        // The silo of dc2 has connected to dc3 before that had acceptors.
        await RepeatAsync(system, "put releases 7 --keyspace flags");

        var last = await Release.EarlierAsync(Release.Last);
        var refused = await Task.WhenAll(
            RunAsync(system, last, "get releases --keyspace flags"), RunAsync(system, last, "put releases 0 --keyspace flags"));
        Assert.All(refused, static ended => RequireRefusal("has registers, and needs a client of release 0.3.0", ended));

        // An acceptor that had lost its writes would be refused now.
        await system.ReplaceAsync("dc3", Release.Today);
        var (exitCode, said) = await RunAsync(system, Release.Today, "get releases --keyspace flags");
        Assert.Equal((0, "7"), (exitCode, said.Trim()));
    }

    private static async Task RepeatAsync(ThreeDatacenters system, string command) => await Poll.UntilAsync(
        $"'{command}' succeeds", () => RunAsync(system, Release.Today, command), static ended => ended.ExitCode == 0,
        static ended => ended.Said, TimeSpan.FromMinutes(2));

    private static void RequireRefusal(string reason, (int ExitCode, string Said) ended) =>
        Assert.True(ended.ExitCode != 0 && ended.Said.Contains(reason, StringComparison.Ordinal), $"it ended with {ended}");

    private static Task<(int ExitCode, string Said)> RunAsync(ThreeDatacenters system, Release release, string command) =>
        system.RunAsync(release, "dc2", command.Split(' '));
}
