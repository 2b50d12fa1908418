using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>8 shards become 32 under load, with real processes.</summary>
public sealed class SplitDrillTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Tier", "system")]
    [Trait("Group", "recovery")]
    public async Task A_small_keyspace_splits_under_load_and_loses_no_key_change_lock_or_money()
    {
        var report = await RunDrillAsync("--store rocksdb", ["--keys", "5000", "--writers", "2"]);

        // Whether every request finishes within its timeout depends on the machine, so only the long tier requires that.
        var violations = report.GetProperty("problems").EnumerateArray()
            .Where(static problem => !problem.GetString()!.Contains(" requests have failed: ", StringComparison.Ordinal));
        Assert.False(violations.Any(), $"{report}");
        Assert.Equal(5000, report.GetProperty("keys").GetInt32());
        Assert.True(report.GetProperty("changes").GetInt64() > 0, $"nothing was written: {report}");
    }

    [Theory]
    [Trait("Tier", "long")]
    [InlineData("--store rocksdb", false)]
    [InlineData("--store rocksdb --secure", true)]
    [InlineData("--store postgres", true)]
    [InlineData("--witness", true)]
    public async Task History_sum_keys_and_watch_are_right_and_only_a_kill_lets_a_request_fail(string system, bool kills)
    {
        var report = await RunDrillAsync(system, kills ? ["--keys", "50000", "--kill"] : ["--keys", "50000"]);
        Assert.True(report.GetProperty("kept").GetBoolean(), $"{report}");
    }

    private async Task<JsonElement> RunDrillAsync(string system, string[] options)
    {
        await using var local = new LocalDatacenters(output);

        // PostgreSQL runs as another user.
        (await new TestProcess("chmod", ["a+x", Path.GetDirectoryName(local.Folder)!]).RunAsync()).EnsureSuccess();
        await local.DoAsync(["up", "--no-build", "--loopback", "--silos", "1", "--shards", "2", .. system.Split(' ')]);
        return await local.DrillAsync(["split", .. options]);
    }
}
