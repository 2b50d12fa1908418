using MultiDc.Client;

namespace MultiDc.Upgrade.Tests;

/// <summary>The previous release cannot read the membership of a shard whose new witness has no vote yet.</summary>
[Trait("Group", "compatibility")]
public sealed class WitnessUpgradeTests : IAsyncLifetime
{
    private const string Target = "dc3/silo-2";
    private const string Obstacle = "until all silos are upgraded, and silo dc2/silo-1";

    private readonly ThreeDatacenters system = new(hasWitness: true) { UsesPostgres = false };
    private readonly List<string> written = [];

    [EarlierReleaseFact]
    public async Task A_witness_moves_only_after_the_upgrade_and_an_old_silo_that_returns_later_loses_nothing()
    {
        var previous = await Release.PreviousAsync();
        await system.FoundAsync(Release.Today);
        await RequireAsync("status", "--wait", "safe");
        await system.StartSpareWitnessAsync(Release.Today);
        await system.ReplaceAsync("dc2", previous);
        var client = await system.ClientAsync("dc1");
        await UntilListedAsync(client, "7 6 7 7");
        await WriteAsync(client);

        var refused = await RunAsync("replica", "move", "default/0@dc3", Target);
        Assert.NotEqual(0, refused.ExitCode);
        Assert.Contains(Obstacle, refused.Output + refused.Error);
        await RequireAsync("silo", "drain", "dc3/silo-1");
        await Until.SeenAsync(() => RunAsync("balance", "dc3"), static balance => (balance.Output + balance.Error).Contains(Obstacle));
        await RequireAsync("silo", "drain", "dc3/silo-1", "--cancel");
        await RequireAsync("status", "--wait", "safe");
        Assert.DoesNotContain(await client.GetStatusAsync(), static replica => replica.Silo == Target);

        // A crashed silo leaves the ring if its datacenter has another one. A ring that lists it as upgraded has the same effect.
        await system.ReplaceAsync("dc2", Release.Today);
        await UntilListedAsync(client, "7 7 7 7");
        await system.KillAsync("dc2");
        await Until.SeenAsync(() => RunAsync("replica", "move", "default/0@dc3", Target), static move => move.ExitCode == 0);
        await Until.SeenAsync(
            () => client.GetStatusAsync(), static all => all.Any(static one => one is { Replica: "default/0@dc3", Silo: Target }));
        await WriteAsync(client);

        await system.StartAsync("dc2", previous);
        await system.HearAsync("dc2", "a configuration: format version 3 is unknown");
        await WriteAsync(client);

        // The remedy of the manual. Afterwards, dc2 has the only copy of the data.
        await system.ReplaceAsync("dc2", Release.Today);
        await RequireAsync("status", "--wait", "safe");
        await system.KillAsync("dc1");
        var survivor = (await system.ClientAsync("dc2")).Keyspace("default");
        foreach (var key in written)
        {
            Assert.Equal(key, await survivor.GetStringAsync(key));
        }

        await system.DeleteAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await system.DisposeAsync();

    private static Task<string> UntilListedAsync(IMultiDcClient client, string protocols) => Until.SeenAsync(
        async () => string.Join(' ', ((await client.GetRingAsync())?.Members ?? []).Select(static silo => silo.Protocol)),
        listed => listed == protocols);

    private async Task WriteAsync(IMultiDcClient client)
    {
        foreach (var key in Enumerable.Range(written.Count, 40).Select(static number => $"key-{number}"))
        {
            await client.Keyspace("default").PutAsync(key, key);
            written.Add(key);
        }
    }

    private Task<ProcessResult> RunAsync(params string[] command) => system.RunAsync(Release.Today, "dc1", command);

    private async Task RequireAsync(params string[] command) => (await RunAsync(command)).EnsureSuccess();
}
