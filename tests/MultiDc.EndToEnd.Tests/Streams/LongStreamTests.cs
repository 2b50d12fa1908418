using System.Globalization;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Streams;

/// <summary>Very many streams, and streams over a long time. MULTIDC_STREAMS and MULTIDC_STREAM_MINUTES shorten the tests.</summary>
[Trait("Tier", "long")]
public sealed class LongStreamTests(ITestOutputHelper output)
{
    // By then retention has begun, every stream has slept, and the store's log, history and cache are full.
    private const int WarmUpMinutes = 6;
    private const int LeastJudgedMinutes = 15;

    [Fact]
    public async Task A_hundred_thousand_streams_deliver_and_are_cleaned_up_within_1_GiB()
    {
        var streams = Setting("MULTIDC_STREAMS", 100_000);
        var events = 3 * streams;
        await using var system = new StreamSystem(output, "many-streams");

        // The streams fall asleep before their events expire, so only their marks can get the events deleted.
        await system.StartAsync(["eu"], retention: TimeSpan.FromSeconds(80), idleTimeout: TimeSpan.FromMinutes(1));
        var before = system.Samples[0];
        await system.Producer.PostAsync($"/streams/burst/{streams}");
        var delivered = await system.UntilNoneAsync("undelivered events", sample => events - sample.Arrived);
        var fullest = system.Samples.MaxBy(static sample => sample.ActiveStreams)!;
        output.WriteLine($"at least {streams / delivered.Minutes / 60:0} streams a second; {fullest.ActiveStreams} were active at once, "
            + $"with {1024 * (fullest.LiveHeap - before.LiveHeap) / fullest.ActiveStreams:0.0} KiB each, including their consumers");

        await system.UntilNoneAsync("events, marks and active streams", static sample => sample.WorkKeys + sample.ActiveStreams);

        // Only the heads stay, until they expire. Subscriptions and claims go.
        var after = await system.UntilNoneAsync("keys besides the heads", sample => sample.Keys - before.Keys - streams);
        Assert.Equal(streams, await system.CountAsync("streams/heads/"));
        Assert.Equal(events, after.Arrived);
        system.RequireMemoryWithinLimit();

        // Hash tables keep their size, and caches their entries. A stream that stayed in memory would take several times as much.
        Assert.InRange(after.LiveHeap, 1, before.LiveHeap + 32 + (streams * 2048.0 / StreamSample.MiB));
    }

    [Fact]
    public async Task Thirty_minutes_of_appends_and_deletions_grow_neither_memory_nor_disk()
    {
        var minutes = Setting("MULTIDC_STREAM_MINUTES", 30);

        // With the default sizes, one cycle of the store's compactions or garbage collections would take much of the test.
        await using var system = new StreamSystem(
            output, "stream-soak", $"MULTIDC_MultiDc__StoreCacheBytes={16 << 20}", "DOTNET_GCgen0MaxBudget=0x800000",
            "DOTNET_GCgen1MaxBudget=0x800000", "DOTNET_GCConserveMemory=5");
        await system.StartAsync(["eu", "us"], retention: TimeSpan.FromSeconds(20), idleTimeout: TimeSpan.FromSeconds(5));
        await system.Producer.PostAsync("/streams/steady");
        await system.UntilNoneAsync("minutes", sample => minutes - sample.Minutes);
        var growth = FindGrowth([.. system.Samples.Where(sample => sample.Minutes >= Math.Min(WarmUpMinutes, minutes / 2.0))]);

        await system.Producer.PostAsync("/streams/stop");
        output.WriteLine($"the chains have counted {ChainCheck.Describe(await ChainCheck.UntilSettledAsync(system.Producer))}");
        await system.SampleAsync();
        var after = await system.UntilNoneAsync("events and marks", static sample => sample.WorkKeys);
        Assert.NotEqual(0, after.Published);
        Assert.Equal(after.Published, after.Arrived);
        system.RequireMemoryWithinLimit();

        // RocksDB begins to drop its write-ahead log at 256 MiB.
        Assert.InRange(system.Samples.Max(static sample => sample.WriteAheadLog), 0, 320);
        Assert.True(minutes < LeastJudgedMinutes || growth.Count == 0, string.Join('\n', growth));
    }

    private static int Setting(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : usual;

    // A sawtooth keeps falling below its earlier median, but a leak lifts its floor. Between the two lie 12 minutes, with 115 MiB of
    // events in 20,000 records, and 2,900 activations of sleeping streams.
    private List<string> FindGrowth(StreamSample[] warm)
    {
        var growth = new List<string>();
        var third = Math.Max(1, warm.Length / 3);
        Compare("keys", static sample => sample.Keys, slack: 1500);
        Compare("activations", static sample => sample.Activations, slack: 500);
        Compare("the application's live heap", static sample => sample.LiveHeap, slack: 8);
        Compare("the application's resident memory", static sample => sample.Resident, slack: 160);
        Compare("the store's heap", static sample => sample.StoreHeap, slack: 48);
        Compare("the store's resident memory", static sample => sample.StoreResident, slack: 96);
        Compare("the store's tables", static sample => sample.Tables, slack: 48);

        // Latency depends on what else the machine does, so it is only printed. The work for an event stands in for it.
        Compare("scanned rows per event", static sample => sample.ScannedRowsPerEvent, slack: 1, factor: 2);
        Compare("processor time per event", static sample => sample.ProcessorMillisecondsPerEvent, slack: 1, factor: 2);
        return growth;

        void Compare(string what, Func<StreamSample, double> measure, double slack, double factor = 1)
        {
            var median = warm.Take(third).Select(measure).Order().ElementAt(third / 2);
            var floor = warm.TakeLast(third).Min(measure);
            var allowed = (factor * median) + slack;
            var verdict = $"{what}: the early median is {median:0.##}, and the late floor {floor:0.##}; {allowed:0.##} is allowed";
            output.WriteLine(verdict);
            if (floor > allowed)
            {
                growth.Add(verdict);
            }
        }
    }
}
