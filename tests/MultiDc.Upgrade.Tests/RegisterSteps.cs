using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Tests;

/// <summary>Registers during and after an upgrade from a release that has none.</summary>
internal static class RegisterSteps
{
    /// <summary>A majority of these two needs the acceptor in dc3, whose store is PostgreSQL.</summary>
    public static readonly KeyspaceDescriptor Flags = KeyspaceDescriptor.OfRegisters("flags", [new("dc2"), new("dc3")]);

    /// <summary>The silo of dc1 must be of an earlier release, and the others of today's.</summary>
    public static Task RequireRefusedCreationAsync(ThreeDatacenters system) => RequireRefusalAsync(
        system, Release.Today, "keyspace create flags --registers --replicas dc2=1,dc3=1",
        "runs an earlier release, which has no registers");

    /// <summary>All silos must be of today's release.</summary>
    public static async Task CreateAndUseAsync(ThreeDatacenters system)
    {
        var client = await system.ClientAsync("dc2");
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(Flags));

        // The silo of dc2 has connected to dc3 before that had acceptors.
        await Until.AppliedAsync(() => client.PutAsync("flags", "releases", "7"));

        const string Reason = "has registers, and needs a client of release 0.3.0";
        var earlier = await Release.EarlierAsync("0.2.0");
        await Task.WhenAll(
            RequireRefusalAsync(system, earlier, "get releases --keyspace flags", Reason),
            RequireRefusalAsync(system, earlier, "put releases 0 --keyspace flags", Reason));
        Assert.Equal("7", await client.Keyspace("flags").GetStringAsync("releases"));
    }

    private static async Task RequireRefusalAsync(ThreeDatacenters system, Release release, string command, string reason)
    {
        var ended = await system.RunAsync(release, "dc2", command.Split(' '));
        Assert.True(ended.ExitCode != 0 && ended.All.Contains(reason, StringComparison.Ordinal), ended.ToString());
    }
}
