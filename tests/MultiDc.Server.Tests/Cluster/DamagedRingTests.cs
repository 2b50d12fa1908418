using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Rubbish stands where the ring's shard had the ring.</summary>
[Trait("Tier", "cluster")]
public sealed class DamagedRingTests
{
    // Seldom, so that the silo which starts finds the damage. What fails on a busy machine is tried again.
    private static readonly TimeSpan Seldom = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task A_silo_that_starts_knows_the_last_good_ring_and_writes_it_back()
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { Datacenters = ["dc1"], SilosPerDatacenter = 1, ShardCount = 2, RingRefreshPeriod = Seldom });
        await cluster.WaitUntilAllRunAsync();
        await cluster.CreateKeyspaceAsync(new("more", 1, default));
        Assert.IsType<Applied>(await cluster.Client.PutAsync("more", "key", "value", Patience));
        var silo = Assert.Single(cluster.Silos);
        var before = await cluster.WaitForRingAsync("the new keyspace", static ring => ring.Keyspaces.Length == 2);
        var writes = await DamageAsync(cluster, "dc1");
        await silo.CrashAsync();
        await silo.StartAsync();
        await cluster.WaitUntilAllRunAsync();
        Assert.IsType<Applied>(await cluster.Client.PutAsync("more", "key", "other", Patience));
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync("again", 1)));
        var ring = await cluster.WaitForRingAsync("all keyspaces", static ring => ring.Keyspaces.Length == 3);
        Assert.Equal(["again", "default", "more"], ring.Keyspaces.Select(static keyspace => keyspace.Name).Order());

        // A keyspace that the restored ring may lack must not share its version with a new one.
        Assert.InRange(ring.Version.Value, before.Version.Value + 1000, ulong.MaxValue);

        // Once for each time that it was damaged. It is not said of a repair whose answer came too late.
        const string Repaired = "has repaired the stored ring (the stored ring is not readable)";
        Assert.InRange(cluster.Log.Lines.Count(static line => line.Contains(Repaired, StringComparison.Ordinal)), 0, writes);
    }

    [Fact]
    public async Task It_is_not_written_back_before_every_datacenter_has_said_which_it_knows()
    {
        await using var cluster = await BriefCluster.StartAsync(new() { SilosPerDatacenter = 1, ShardCount = 2 });
        await cluster.WaitUntilAllRunAsync();
        await cluster.WaitForRingAsync("three members", static ring => ring.Members.Length == 3);
        await cluster.Silo("dc3/silo-1").CrashAsync();
        await DamageAsync(cluster, "dc1", "dc2");
        await cluster.WaitAsync(
            "silos tell what they wait for", () => Task.FromResult(cluster.Log.Lines),
            static lines => lines.Any(static line => line.Contains(
                "as soon as these datacenters answer: dc3", StringComparison.Ordinal)), static _ => "not yet");
        Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "key", "value", Patience));
        var refused = await cluster.WaitAsync(
            "who changes the ring is told what it waits for",
            () => cluster.Grains.GetGrain<IRingGrain>("dc1").CreateKeyspaceAsync(new("more", 1, [new("dc1")])),
            static created => created is Applied
                || created.ToString().Contains("as soon as these datacenters answer", StringComparison.Ordinal),
            static created => created.ToString());
        Assert.Contains("dc3", Assert.IsType<Rejected>(refused).Detail);
        await cluster.Silo("dc3/silo-1").StartAsync();
        await cluster.WaitAsync("a keyspace can be created again", () => cluster.Client.CreateKeyspaceAsync("more", 1),
            static created => created is Applied, static created => $"{created}");
        Assert.True((await cluster.WaitForRingAsync("the new keyspace", static ring => ring.TryGetKeyspace("more", out _))).TryGetKeyspace(
            "default", out _));
    }

    /// <summary>
    /// The others look at the ring seldom, so only dc1 knows the newest keyspace. After the restart they ask often. So they ask dc1 also
    /// while it has just started, and has not looked at the ring itself.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_newest_keyspace_is_still_there_when_the_datacenter_that_knows_it_starts_last(bool isMissing)
    {
        await using var cluster = await BriefCluster.StartAsync(
            new() { SilosPerDatacenter = 1, ShardCount = 1, RingRefreshPeriod = Seldom });
        await cluster.WaitUntilAllRunAsync();
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync("newest", 1)));
        await DamageAsync(
            cluster, isMissing ? new DeleteOperation(RingShard.Key) : new PutOperation(RingShard.Key, "rubbish"u8.ToArray()),
            "dc1", "dc2", "dc3");
        var last = cluster.Silo("dc1/silo-1");
        var others = cluster.Silos.Where(silo => silo != last).ToArray();

        // In good order. Otherwise the others would wait for its connection when they start.
        await last.StopAsync();
        await Task.WhenAll(others.Select(static silo => silo.CrashAsync()));
        foreach (var silo in others)
        {
            silo.Configuration = static options => options.RingRefreshPeriod = TimeSpan.FromMilliseconds(50);
        }

        await Task.WhenAll(others.Select(static silo => silo.StartAsync()));

        // On a slow machine, somebody may have repaired the ring before dc1 stopped.
        await cluster.WaitAsync(
            "they wait for dc1", () => Task.FromResult(cluster.Log.Lines),
            static lines => lines.Any(static line => line.Contains("as soon as these datacenters answer: dc1", StringComparison.Ordinal)
                || line.Contains("has repaired the stored ring", StringComparison.Ordinal)),
            static _ => "not yet");
        await last.StartAsync();

        // This reads the ring's shard, and not what a silo remembers.
        Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync("later", 1)));
        var ring = await cluster.WaitForRingAsync("the ring is restored", static ring => ring.TryGetKeyspace("later", out _));
        Assert.Equal(["default", "later", "newest"], ring.Keyspaces.Select(static keyspace => keyspace.Name));
    }

    private static Task<int> DamageAsync(MultiDcTestCluster cluster, params string[] datacenters) =>
        DamageAsync(cluster, new PutOperation(RingShard.Key, "rubbish"u8.ToArray()), datacenters);

    // As a silo: nobody else can. Returns how often it may have been written.
    private static async Task<int> DamageAsync(MultiDcTestCluster cluster, WriteOperation damage, params string[] datacenters)
    {
        var writes = 0;
        await cluster.WaitAsync(
            "rubbish is written",
            async () =>
            {
                foreach (var datacenter in datacenters)
                {
                    var replica = cluster.ReplicaAsSilo($"{ShardId.Ring}@{datacenter}");
                    if ((await replica.OpenSessionAsync(new(Patience))).Session is { } session)
                    {
                        writes++;
                        if (await replica.WriteAsync(new(
                            session, new(1), damage, Patience)) is Applied)
                        {
                            return true;
                        }
                    }
                }

                return false;
            },
            static written => written,
            static _ => "nobody led");
        return writes;
    }
}
