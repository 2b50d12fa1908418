using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>8 shards become 32 under load, with real processes.</summary>
public sealed class SplitDrillTests(ITestOutputHelper output)
{
    [Theory]
    [Trait("Tier", "long")]
    [InlineData("--store rocksdb", false)]
    [InlineData("--store rocksdb --secure", true)]
    [InlineData("--store postgres", true)]
    [InlineData("--witness", true)]
    public async Task History_sum_keys_and_watch_are_right_and_only_a_kill_lets_a_request_fail(string system, bool kills)
    {
        await using var local = new LocalDatacenters(output);

        // PostgreSQL runs as another user.
        (await new TestProcess("chmod", ["a+x", Path.GetDirectoryName(local.Folder)!]).RunAsync()).EnsureSuccess();
        await local.DoAsync(["up", "--no-build", "--loopback", "--silos", "1", "--shards", "2", .. system.Split(' ')]);
        var report = await local.DrillAsync(["split", "--keys", "50000", .. kills ? ["--kill"] : Array.Empty<string>()]);
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
    }
}
