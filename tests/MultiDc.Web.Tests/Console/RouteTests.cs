using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Web.Console;
using MultiDc.Web.Tests.Diagnostics;
using Orleans.Serialization;
using Xunit.Abstractions;

namespace MultiDc.Web.Tests.Console;

/// <summary>What the routes of the console answer, and what that costs. MULTIDC_REWRITE=1 writes the golden files again.</summary>
[Collection(nameof(RouteTests))]
[CollectionDefinition(nameof(RouteTests), DisableParallelization = true)]
public sealed class RouteTests(ITestOutputHelper output)
{
    private static readonly DatacenterId[] Three = [new("dc1"), new("dc2"), new("dc3")];

    private static readonly SiloDetails Details = new("0.3.0", "192.0.2.1:11111", "http://192.0.2.1:8090/", 1, 2, 3, 4, 5, 6, 7, 8);

    [Fact]
    [Trait("Check", "true")]
    public void The_routes_answer_as_in_the_golden_files()
    {
        var system = new Journals();
        system.Run(5);
        system.Pause();
        system.Watch(1, new(), "dc1");
        system.Watch(3, new() { Broken = ["dc2", "dc3"] }, "dc1");
        system.Watch(1, new(), "dc1");
        system.Collect();
        var whole = new Pictures
        {
            Keyspaces = [new("orders", 1, [.. Three]) { PreferredLeaders = [Three[0]], MaxShardBytes = 1 << 20, HasTransactions = true }],
            Details = Details,
            Slow = SlowSiloTests.SlowDisk,
        };
        var before = whole.Take();
        var now = (whole with { At = Pictures.Noon.AddSeconds(2), Lost = ["dc3"], Answered = 40, Commit = 110 }).Take().After(before);
        foreach (var (route, json) in AnswerAll(before, now, system.Archive, "orders"))
        {
            AssertGolden($"{route}.json", JsonNode.Parse(json)!.ToJsonString(new() { WriteIndented = true, NewLine = "\n" }));
        }
    }

    [Fact]
    public void A_keyspace_shows_its_split_and_the_age_of_its_last_point()
    {
        var keyspace = new KeyspaceDescriptor("orders", 2, [.. Three]);
        var shards = new Pictures { Keyspaces = [keyspace] }.Take().Shards.Where(static one => one.Id.Keyspace == "orders").ToArray();
        var settings = KeyspaceView.Of(
            keyspace with { Split = new(SplitPhase.Copying, 5, 5, 1000, 8, []) }, shards,
            [new("s3://b", true, null, [new("orders", true, TimeSpan.FromSeconds(7), TimeSpan.FromMinutes(1))])], 0).Settings;
        Assert.Contains(new("split", "into 8 shards: 0 % copied"), settings);
        Assert.Contains(settings, static one => one is { Name: "last backup point", Value: ['7', ..] });
        Assert.DoesNotContain(settings, static one => one.Name == "last verified point");
    }

    [Fact]
    public void A_keyspace_shows_its_last_verified_point_and_recent_damage()
    {
        var keyspace = new KeyspaceDescriptor("orders", 2, [.. Three]);
        var shards = new Pictures { Keyspaces = [keyspace] }.Take().Shards.Where(static one => one.Id.Keyspace == "orders").ToArray();
        var age = new BackupAge("orders", true, default, default)
        {
            IsVerified = true, VerifiedAge = TimeSpan.FromHours(3), VerifiedLimit = TimeSpan.FromHours(12),
        };
        var status = new BackupStatus("s3://b", true, null, [age]) { Damage = [new("orders", "a part is missing")] };
        Assert.Contains(
            new("last verified point", "3 h ago; a damaged backup was found in the last 24 hours"),
            KeyspaceView.Of(keyspace, shards, [status], 0).Settings);
    }

    [Fact]
    [Trait("Check", "true")]
    public void History_and_the_details_of_silos_are_sent_as_in_the_golden_file()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        HistoryNote note = new(NoteKind.Silence, 1, 2, "dc", "a") { Number = 3, Version = 4, Text = "x", Count = 5, FirstCommitMs = 6 };
        note = note with { ShardHashes = [7], AllShards = 8 };
        DatacenterHistory history = new([new("a", new(new(1, 2, 3, new byte[8]), 4, 5), [note], [new(5, [6], [], 7)])], ["b"]);
        ReplicaReport replica = new("orders", 1, 0, GroupPart.Leader, 2, 3, 4, 3, 0) { Bytes = 5 };
        SiloReport report = new("a", new(default, true, [replica]), [], []) { Details = Details };
        byte[][] sent = [serializer.SerializeToArray(history), serializer.SerializeToArray(report)];
        AssertGolden("wire.txt", string.Join('\n', sent.Select(static bytes => Convert.ToHexString(bytes))));
    }

    [Theory]
    [InlineData(1000, 10)]
    [InlineData(3, 4096)]
    public void With_10000_shards_and_a_full_history_every_answer_is_bounded(int keyspaces, int shards)
    {
        var whole = new Pictures
        {
            Keyspaces = [.. Enumerable.Range(0, keyspaces).Select(i => new KeyspaceDescriptor($"keyspace-{i}", shards, [.. Three]))],
        };
        var before = whole.Take();
        var now = (whole with { Lost = ["dc2", "dc3"] }).Take().After(before);
        foreach (var (route, json) in AnswerAll(before, now, Fill(silos: 3).Archive, "keyspace-1"))
        {
            output.WriteLine($"{route}: {json.Length} bytes");
            Assert.InRange(json.Length, 100, route is "events" or "history" ? 150_000 : 40_000);
        }
    }

    [Fact]
    public void History_costs_a_silo_less_than_20_MB()
    {
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var full = Fill(silos: 32);
        Assert.Equal(HistoryStory.MaxIncidents, full.Archive.Story.Incidents.Length);
        var bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        output.WriteLine($"{bytes} bytes");
        Assert.InRange(HistoryPage.Of(full.Archive).At.Length, FigureStep.Kept - 2, FigureStep.Kept);
        Assert.InRange(bytes, 1_000_000, 20_000_000);
        GC.KeepAlive(full);
    }

    [Theory]
    [InlineData("http://0.0.0.0:8090", "/", "192.0.2.1", "http://192.0.2.1:8090/")]
    [InlineData("https://[::]:8090", "/multidc", "2001:db8::1", "https://[2001:db8::1]:8090/multidc/")]
    [InlineData("http://shop.example", "ops/", "192.0.2.1", "http://shop.example/ops/")]
    [InlineData("http://127.0.0.1:8090", "/", "127.0.0.1", "http://127.0.0.1:8090/")]
    [InlineData("http://localhost:8090", "/", "192.0.2.1", null)]
    [InlineData("http://unix:/run/shop.sock", "/", "192.0.2.1", null)]
    public void A_link_to_a_console_leads_to_its_machine(string listening, string prefix, string silo, string? link) =>
        Assert.Equal(link, ConsoleAddress.Find([listening], prefix, IPAddress.Parse(silo)));

    // More than an hour in up to 16 datacenters, with long errors all the time. Only one journal stays, as in a silo.
    private static (HistoryArchive Archive, SiloJournal Own) Fill(int silos)
    {
        var clock = new Journals();
        var journals = Enumerable.Range(0, silos).Select(i => new SiloJournal(new($"dc{i % 16}", $"silo-{i}"), clock)).ToArray();
        var (counts, startMs) = (new DurationCounts(), clock.NowMs);
        for (var tick = 0; clock.NowMs < startMs + 3_700_000; tick++)
        {
            clock.NowMs += 900;
            counts.Add(123_456 + tick, TimeSpan.FromMilliseconds(tick % 97));
            var read = counts.Read();
            foreach (var journal in journals)
            {
                journal.Tick(read, read, 1234L * tick);
                if (tick % 20 == 0)
                {
                    journal.Hear(new("far"));
                    journal.Miss(new("far"), TimeSpan.Zero, new('x', 10_000));
                    journal.NoteChange(new("far"), $"{tick}{new string('y', 10_000)}");
                }

                if (tick % 200 == 0 || clock.NowMs >= startMs + 3_700_000)
                {
                    clock.Archive.Add(journal.Self.Datacenter, journal.Since(clock.Archive.MarksOf(journal.Self.Datacenter)));
                }
            }
        }

        clock.Archive.EndRound(clock.NowMs, static _ => true);
        return (clock.Archive, journals[0]);
    }

    private static (string Route, byte[] Json)[] AnswerAll(
        SystemPicture before, SystemPicture now, HistoryArchive archive, string keyspace) =>
    [
        ("events", JsonSerializer.SerializeToUtf8Bytes(
            SystemOverview.Of("shop", Three[0], before, now, archive.Story, static _ => 1234), OverviewJson.Default.SystemOverview)),
        ("shards", JsonSerializer.SerializeToUtf8Bytes(ShardSearch.List(now, keyspace, 0), ConsoleJson.Default.ShardPage)),
        ("keyspaces", JsonSerializer.SerializeToUtf8Bytes(KeyspacePage.Of(now, 0), ConsoleJson.Default.KeyspacePage)),
        ("ring", JsonSerializer.SerializeToUtf8Bytes(RingPage.Of(now, keyspace)!, ConsoleJson.Default.RingPage)),
        ("silos", JsonSerializer.SerializeToUtf8Bytes(SiloPage.Of(now, 0), ConsoleJson.Default.SiloPage)),
        ("history", JsonSerializer.SerializeToUtf8Bytes(HistoryPage.Of(archive), ConsoleJson.Default.HistoryPage)),
        ("incidents", JsonSerializer.SerializeToUtf8Bytes(IncidentPage.Of(archive.Story), ConsoleJson.Default.IncidentPage)),
    ];

    private static void AssertGolden(string name, string text)
    {
        var file = Repository.PathOf("tests", "MultiDc.Web.Tests", "Console", "Golden", name);
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllText(file, $"{text}\n");
        }

        Assert.Equal(File.ReadAllText(file).ReplaceLineEndings("\n"), $"{text}\n");
    }
}
