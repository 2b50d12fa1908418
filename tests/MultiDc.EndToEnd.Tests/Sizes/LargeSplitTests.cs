using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>A split of more data than a silo has memory.</summary>
public sealed class LargeSplitTests(ITestOutputHelper output)
{
    private const long GiB = 1024 * 1024 * 1024;

    [Fact]
    [Trait("Tier", "long")]
    public async Task Ten_million_keys_are_split_within_1_GiB()
    {
        await using var system = new SizedSystem(output, shards: 8, $"MULTIDC_MultiDc__MemoryLimitBytes={GiB}");
        var rows = new Rows("row/", 10_000_000, 100);
        await system.FoundAsync("MultiDc:DefaultTimeout=00:01:00");
        await system.LoadAsync(rows);
        var told = await system.RunAsync("keyspace", "split", SizedSystem.Keyspace, "--shards", "32", "--yes");
        system.Tell($"{told.Trim()}; peak resident: {system.PeakResidentBytes >> 20} MiB");
        Assert.Contains("has 32 shards", told, StringComparison.Ordinal);
        await rows.RequireAllAsync(system.Client);
        Assert.InRange(system.PeakResidentBytes, 1, GiB);
    }
}
