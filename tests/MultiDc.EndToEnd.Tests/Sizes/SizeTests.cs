using MultiDc.Client;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>A restart costs what was missed, however much is stored.</summary>
[Trait("Group", "load")]
public sealed class SizeTests(ITestOutputHelper output)
{
    private const long GiB = 1024 * 1024 * 1024;

    [Fact]
    public async Task With_tiny_budgets_restarts_need_no_snapshot_and_a_wiped_silo_is_refilled()
    {
        await using var system = new SizedSystem(output, shards: 1, $"MULTIDC_MultiDc__LogMemoryBytes={16 * 1024 * 1024}");
        var rows = new Rows("row/", 20_000, 256);

        // Other tests share the machine.
        await system.FoundAsync("MultiDc:DefaultTimeout=00:01:00");
        await system.LoadAsync(rows, "--timeout", "60");

        await using var writes = new SteadyWrites(system.Client, "steady/", bytesPerSecond: 1_500_000);

        // A starved machine repeats appends without a bound. PumpBacklogTests counts the bytes without a clock.
        Assert.True(await CatchUpAsync(system, writes, missedBytes: 24_000_000) > 0);

        // On a starved machine an election can begin a second snapshot.
        Assert.NotEqual(0, await RefillAsync(system));
        await RequireAllAsync(system, writes, rows);
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task A_shard_of_2_GB_catches_up_from_the_log_and_its_first_refill_ends()
    {
        await using var system = new SizedSystem(output, shards: 1, "DOTNET_GCHeapHardLimit=0x30000000");
        var rows = new Rows("row/", 250_000, 8_000);
        await system.FoundAsync();
        await system.LoadAsync(rows);
        await system.UntilSafeAsync();

        await using var writes = new SteadyWrites(system.Client, "steady/");
        Assert.InRange(await CatchUpAsync(system, writes, missedBytes: 80_000_000), double.Epsilon, 2);
        Assert.Equal(1, await RefillAsync(system));
        await RequireAllAsync(system, writes, rows);
    }

    [Fact]
    [Trait("Tier", "long")]
    public async Task Twenty_million_keys_load_without_an_election_and_restart_without_a_snapshot_within_2_GiB()
    {
        await using var system = new SizedSystem(output, shards: 8, $"MULTIDC_MultiDc__MemoryLimitBytes={2 * GiB}");
        var rows = new Rows("row/", 20_000_000, 256);
        await system.FoundAsync();
        await system.PinLeadersAsync();
        var terms = await system.SumTermsAsync();
        await system.LoadAsync(rows);
        await system.UntilSafeAsync();
        var elections = await system.SumTermsAsync() - terms;
        system.Tell($"{elections} elections");

        await using var writes = new SteadyWrites(system.Client, "steady/");
        foreach (var silo in system.Silos)
        {
            await system.EndAsync(silo, "TERM");
            await writes.WaitForAsync(100_000_000);
            await system.StartAsync(silo);
            await system.UntilSafeAsync();
        }

        await RequireAllAsync(system, writes, rows);
        Assert.Equal(rows.Count, await system.Client.CountAsync(SizedSystem.Keyspace, KeyInterval.OfPrefix(rows.Prefix)));
        system.Tell("counted");
        await RandomCalls.CompareAsync(system, rows);
        system.Tell($"{system.SnapshotsBegun} snapshots; peak resident: {system.PeakResidentBytes >> 20} MiB");
        Assert.Equal((0, 0), (elections, system.SnapshotsBegun));
        Assert.InRange(system.PeakResidentBytes, 1, 2 * GiB);
    }

    /// <summary>Returns how many bytes were sent for each one that was missed.</summary>
    private static async Task<double> CatchUpAsync(SizedSystem system, SteadyWrites writes, long missedBytes)
    {
        var silo = system.Silos[^1];
        var (writtenAtEnd, sentAtEnd) = (writes.WrittenBytes, await system.BytesSentToAsync(silo));
        await system.EndAsync(silo, "KILL");
        await writes.WaitForAsync(missedBytes);
        await system.StartAsync(silo);
        var writtenAtReturn = writes.WrittenBytes;
        await system.UntilSafeAsync();

        // It would have got the writes since its return anyway.
        var sent = await system.BytesSentToAsync(silo) - sentAtEnd - (writes.WrittenBytes - writtenAtReturn);
        var missed = writtenAtReturn - writtenAtEnd;
        system.Tell($"{silo.Name} has missed {missed / 1e6:0} MB, and got {sent / 1e6:0} MB for that; {writes}");
        Assert.Equal(0, system.SnapshotsBegun);
        return (double)sent / missed;
    }

    /// <summary>Wipes a silo's disk, and returns the number of snapshots until it is safe again.</summary>
    private static async Task<int> RefillAsync(SizedSystem system)
    {
        var silo = system.Silos[^1];
        await system.EndAsync(silo, "KILL");
        Directory.Delete(silo.DataFolder, recursive: true);
        await system.StartAsync(silo);
        await system.UntilSafeAsync();
        return system.SnapshotsBegun;
    }

    private static async Task RequireAllAsync(SizedSystem system, SteadyWrites writes, Rows rows)
    {
        system.Tell($"{writes}");
        await writes.RequireAllAsync();
        await rows.RequireAllAsync(system.Client);
        var diskBytes = new DirectoryInfo(system.Silos[0].DataFolder).GetFiles()
            .Where(static file => file.Exists).Sum(static file => file.Length);
        system.Tell($"a scan has found every key; a store has {diskBytes / 1e6:0} MB; peak resident: {system.PeakResidentBytes >> 20} MiB");
    }
}
