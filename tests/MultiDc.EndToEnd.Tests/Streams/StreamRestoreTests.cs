using MultiDc.Backup;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Client;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.EndToEnd.Tests.Splits;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Streams;

/// <summary>Follows "Restore an application that uses streams" in docs/operate/backup.md.</summary>
[Trait("Group", "recovery")]
public sealed class StreamRestoreTests(ITestOutputHelper output)
{
    [Fact]
    public async Task After_a_rollback_no_consumer_skips_or_repeats_an_event_and_tokens_keep_rising()
    {
        using var folder = new TemporaryFolder();
        await using var server = new BucketServer("folder");
        await server.StartAsync();
        using var bucket = server.Open(server.AddressOf("shop"));
        await using var system = new SizedSystem(output, ["dc1"], shards: 4);
        system.Settings = [.. server.Settings, "MultiDc:Backup:PointEvery=1s"];
        await system.FoundAsync("MultiDc:DefaultTimeout=00:05:00");
        await system.RunAsync("keyspace", "alter", "default", "--transactions", "on", "--timeout", "120");
        await system.RunAsync("keyspace", "create", "membership", "--shards", "1", "--timeout", "120");
        await using var application = new ApplicationProcess(system, "dc1")
        {
            Environment = { ["MembershipKeyspace"] = "membership", ["Streams__Retention"] = "00:00:01" },
        };
        await application.StartAsync();

        await application.PostAsync("/streams/chains");
        var early = await UntilMoreEventsAsync(application);
        var point = await UntilPointAsync(bucket, await UntilPointAsync(bucket, DateTimeOffset.UtcNow));
        await UntilMoreEventsAsync(application);
        await application.PostAsync("/streams/stop");
        var old = await ChainCheck.UntilSettledAsync(application);
        await application.StopAsync();

        var restore = await HostProcess.RunAsync(
        [
            "backup", "restore", server.AddressOf("shop"), .. server.Options, "--at", BackupManifest.Precisely(point), "--keyspace",
            "default", "--overwrite", "--work-folder", folder.Path, "--timeout", "120", "--config", system.ClientConfigurationOf("dc1"),
        ]);
        system.Tell(restore.EnsureSuccess().All);
        Assert.DoesNotContain("can skip events", restore.All, StringComparison.Ordinal);
        system.Tell($"{await system.Client.CountAsync("default", KeyInterval.OfPrefix("app/streams/outbox/"))} outbox entries are back");

        // The events that were under way must arrive without a new one. A plain producer may not have counted its last one.
        await application.StartAsync();
        var restored = await ChainCheck.UntilAsync(application, "the restored events arrive", static chains =>
            chains.All(static links => links.All(one => one.Count >= links[0].Count)));

        // So its first event can be a repetition.
        await application.PostAsync("/chains");
        await application.PostAsync("/chains");
        var now = await ChainCheck.UntilSettledAsync(application);
        system.Tell($"before the restore: {ChainCheck.Describe(old)}; after it: {ChainCheck.Describe(restored)}");
        for (var chain = 0; chain < old.Length; chain++)
        {
            Assert.InRange(restored[chain][0].Count, early[chain][0].Count, old[chain][0].Count - 1);
            Assert.All(now[chain].Zip(old[chain]).Skip(1), static link => Assert.True(link.First.Token > link.Second.Token, $"{link}"));
        }
    }

    private static async Task<LinkReport[][]> UntilMoreEventsAsync(ApplicationProcess application)
    {
        var before = await application.GetAsync<LinkReport[][]>("/chains");
        return await ChainCheck.UntilAsync(application, "more events pass all chains", chains =>
            chains.Zip(before).All(static chain => chain.First[^1].Count > chain.Second[0].Count + 20));
    }

    private static Task<DateTimeOffset> UntilPointAsync(Bucket bucket, DateTimeOffset after) => Until.SeenAsync(
        "a new restore point",
        async () => (await bucket.ListLogsAsync("default", default)).SelectMany(static chain => chain.Points)
            .Select(static point => point.At).DefaultIfEmpty().Max(),
        newest => newest > after);
}
