namespace MultiDc.Registers.Tests;

/// <summary>An older copy of a silo's disk is put back. Its replica of the ring is refused too, so the cluster is not shared.</summary>
[Trait("Tier", "cluster")]
public sealed class RolledBackAcceptorTests
{
    [Fact]
    public async Task It_is_refused_and_no_acknowledged_value_is_lost_before_or_after_a_rebuild()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            ShardCount = 1,
            ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromSeconds(25),
        });
        var flags = await cluster.CreateRegistersAsync("flags");
        await flags.PutAsync("primary", "old");
        var silo = cluster.Silo("dc2/silo-1");
        var copy = silo.Disk.Copy();

        // Only dc1 and dc2 have the new value. If dc2 answered after it has forgotten that, it would make a majority with dc3.
        cluster.Isolate("dc3");
        await flags.PutAsync("primary", "new");
        await cluster.KillAsync("dc2");
        cluster.Heal();
        silo.Disk = copy;
        await cluster.RestartAsync("dc2");
        await cluster.WaitForAcceptorsAsync("flags", "running", "refused", "running");

        cluster.Isolate("dc1");
        var read = await cluster.ClientIn("dc3").GetAsync("flags", "primary"u8.ToArray(), ReadLevel.Linearizable, TimeSpan.FromSeconds(2));
        Assert.IsType<ReadRejected>(read);
        cluster.Heal();

        await cluster.RebuildWhileCountingAsync("flags");
        cluster.Isolate("dc1");
        Assert.Equal("new", await cluster.ClientIn("dc2").Keyspace("flags").GetStringAsync("primary"));
    }
}
