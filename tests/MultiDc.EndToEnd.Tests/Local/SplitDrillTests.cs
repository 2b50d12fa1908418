using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>8 shards become 32 under load, with real processes.</summary>
public sealed class SplitDrillTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Tier", "system")]
    [Trait("Group", "recovery")]
    public Task A_small_keyspace_splits_under_load_without_a_failed_request() =>
        RunDrillAsync("--store rocksdb", ["--keys", "5000", "--writers", "2"]);

    [Theory]
    [Trait("Tier", "long")]
    [InlineData("--store rocksdb", false)]
    [InlineData("--store rocksdb --secure", true)]
    [InlineData("--store postgres", true)]
    [InlineData("--witness", true)]
    public Task History_sum_keys_and_watch_are_right_and_only_a_kill_lets_a_request_fail(string system, bool kills) =>
        RunDrillAsync(system, kills ? ["--keys", "50000", "--kill"] : ["--keys", "50000"]);

    private async Task RunDrillAsync(string system, string[] options)
    {
        await using var local = new LocalDatacenters(output);

        // PostgreSQL runs as another user.
        (await new TestProcess("chmod", ["a+x", Path.GetDirectoryName(local.Folder)!]).RunAsync()).EnsureSuccess();
        await local.DoAsync(["up", "--no-build", "--loopback", "--silos", "1", "--shards", "2", .. system.Split(' ')]);
        var report = await local.DrillAsync(["split", .. options]);
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
    }
}
