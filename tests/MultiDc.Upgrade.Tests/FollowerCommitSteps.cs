using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Tests;

/// <summary>Writes that the follower in dc3 confirms for the leader in dc2.</summary>
internal static class FollowerCommitSteps
{
    private const string Keyspace = "followed";

    /// <summary>Turns the option on with a release's command line, for a new keyspace and for the given ones.</summary>
    public static async Task TurnOnAsync(ThreeDatacenters system, Release release, params string[] others)
    {
        var client = await system.ClientAsync("dc2");
        var followed = new KeyspaceDescriptor(Keyspace, 1, [new("dc1"), new("dc2"), new("dc3")]) { PreferredLeaders = [new("dc2")] };
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(followed));
        foreach (var keyspace in others.Prepend(Keyspace))
        {
            await Until.SeenAsync(
                () => system.RunAsync(release, "dc2", "keyspace", "alter", keyspace, "--follower-commits", "on"),
                static ended => ended.ExitCode == 0);
        }
    }

    /// <summary>The program drops the leader's confirmations, so its write succeeds only if the follower confirms it.</summary>
    public static async Task RequireInUseAsync(ThreeDatacenters system, Release program)
    {
        // Replacing a silo moves the leader away for a while.
        var client = await system.ClientAsync("dc3");
        await Until.SeenAsync(() => FindLeaderAsync(client), static leader => leader == "dc2");

        // A follower declines while its silo is degraded, which a busy machine can cause.
        var value = $"{Guid.NewGuid()}";
        await Until.SeenAsync(
            () => program.Program("follower", system.ClientConfigurationOf("dc3"), Keyspace, value).RunAsync(),
            static written => written.EnsureSuccess().Output.Trim() == "confirmed by the follower");
        Assert.Equal(value, await client.Keyspace(Keyspace).GetStringAsync("key"));
    }

    private static async Task<string?> FindLeaderAsync(IMultiDcClient client)
    {
        // The local read shows that the follower is running and reachable.
        if (await client.GetAsync(Keyspace, "key", ReadLevel.Local) is not ReadServed { Datacenter.Value: "dc3" }
            || await client.GetRingAsync() is not { } ring || !ring.TryGetKeyspace(Keyspace, out var keyspace))
        {
            return null;
        }

        var follower = new ReplicaAddress(keyspace.ShardAt(0), new("dc3"));
        return client.Links!.TryGetLink(follower.Datacenter, out var link) && link.TryGetGrain<IReplicaGrain>($"{follower}", out var grain)
            ? (await grain.GetStatusAsync()).Leader?.Value
            : null;
    }
}
