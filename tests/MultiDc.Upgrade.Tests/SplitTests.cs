using MultiDc.Client;

namespace MultiDc.Upgrade.Tests;

/// <summary>Silos and programs of earlier releases at a split.</summary>
[Trait("Group", "compatibility")]
public sealed class SplitTests
{
    [EarlierReleaseFact]
    [Trait("Tier", "long")]
    public async Task A_split_waits_for_the_last_silo_of_0_3_0_and_programs_of_all_releases_work_through_one()
    {
        await using var system = new ThreeDatacenters();
        await system.FoundAsync(await Release.EarlierAsync("0.3.0"));
        (await system.RunAsync(Release.Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();
        await system.ReplaceAsync("dc1", Release.Today);
        await system.ReplaceAsync("dc2", Release.Today);
        var client = await system.ClientAsync("dc2");
        var shards = (await client.ListKeyspacesAsync())!.Single(static one => one.Name == "default").ShardCount;
        foreach (var datacenter in new[] { "dc2", "dc3" })
        {
            var refused = await SplitAsync(datacenter);
            Assert.NotEqual(0, refused.ExitCode);
            Assert.Contains("dc3", refused.Error, StringComparison.Ordinal);
        }

        await system.ReplaceAsync("dc3", Release.Today);
        await Until.SeenAsync(() => client.GetRingAsync(), static ring => ring?.Members.DistinctBy(static s => s.Protocol).Count() == 1);
        foreach (var version in new[] { "0.3.0", "0.2.0", "0.1.0" })
        {
            // Each history begins without keys.
            await client.DeleteRangeAsync("default", KeyInterval.All);
            var earlier = await Release.EarlierAsync(version);
            await using var programs = new TwoPrograms(system, earlier);
            await programs.OrderAsync(earlier, "work 1000");
            Assert.Contains($"has {2 * shards} shards", (await SplitAsync("dc2")).EnsureSuccess().Output, StringComparison.Ordinal);

            // After an attempt without an answer, earlier clients do not take the refusal of a retired shard as final. Four callers write.
            await programs.RequireFlawlessHistoryAsync(unknownWrites: 4);
            shards *= 2;
        }

        await system.DeleteAsync();

        Task<ProcessResult> SplitAsync(string datacenter) =>
            system.RunAsync(Release.Today, datacenter, "keyspace", "split", "default", "--shards", $"{2 * shards}", "--yes");
    }
}
