using System.Diagnostics;
using MultiDc.Client;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Sizes;
using MultiDc.EndToEnd.Tests.Splits;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Streams;

/// <summary>
/// A MultiDc silo on RocksDB and an application's clusters, each in a process of at most 1 GiB. The first cluster publishes, and the last
/// one consumes. Each sample is appended to NAME.csv among the test results.
/// </summary>
internal sealed class StreamSystem(ITestOutputHelper output, string name, params string[] storeVariables) : IAsyncDisposable
{
    private const long GiB = 1024 * 1024 * 1024;

    private static readonly TimeSpan SamplePause = TimeSpan.FromSeconds(30);
    private static readonly string[] WorkFolders = ["events", "due", "outbox", "parked"];
    private static readonly string Results =
        Environment.GetEnvironmentVariable("TEST_RESULTS") ?? Repository.PathOf("tests", "TestResults");

    private readonly SizedSystem store = new(output, ["dc1"], shards: 2, [$"MULTIDC_MultiDc__MemoryLimitBytes={GiB}", .. storeVariables]);
    private readonly string file = Path.Combine(Results, $"{name}.csv");
    private readonly List<ApplicationProcess> clusters = [];
    private readonly List<StreamSample> samples = [];
    private long startedAt;

    public ApplicationProcess Producer => clusters[0];

    public IReadOnlyList<StreamSample> Samples => samples;

    public async Task StartAsync(string[] names, TimeSpan retention, TimeSpan idleTimeout)
    {
        await store.FoundAsync("MultiDc:DefaultTimeout=00:05:00");
        clusters.AddRange(names.Select(cluster => new ApplicationProcess(store, "dc1", cluster)
        {
            Environment =
            {
                // The heap that .NET gives a container of 1 GiB.
                ["DOTNET_GCHeapHardLimit"] = "0x30000000",
                ["DOTNET_gcServer"] = "0",
                ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
                ["Streams__Retention"] = $"{retention}",
                ["Streams__IdleTimeout"] = $"{idleTimeout}",
                ["Streams__Readers"] = names[^1],
            },
        }));

        // A reader that is called before its home is known would run elsewhere, where the order of its events is not known.
        foreach (var cluster in Enumerable.Reverse(clusters))
        {
            await cluster.StartAsync();
            await ChainCheck.UntilSettledAsync(cluster);
        }

        Directory.CreateDirectory(Results);
        await File.WriteAllLinesAsync(file, [StreamSample.Header]);
        output.WriteLine(StreamSample.Header);
        startedAt = Stopwatch.GetTimestamp();
        await SampleAsync();
    }

    /// <summary>Takes samples until nothing remains. It fails only if the remainder stops shrinking.</summary>
    public async Task<StreamSample> UntilNoneAsync(string what, Func<StreamSample, double> remainder)
    {
        var best = samples[^1];
        while (remainder(samples[^1]) > 0)
        {
            await Task.Delay(SamplePause);
            var sample = await SampleAsync();
            best = remainder(sample) < remainder(best) ? sample : best;
            Assert.True(sample.Minutes - best.Minutes < Until.Limit.TotalMinutes, $"{remainder(sample)} {what} remain");
        }

        return samples[^1];
    }

    public Task<long> CountAsync(string prefix) => store.Client.CountAsync(SizedSystem.Keyspace, KeyInterval.OfPrefix($"app/{prefix}"));

    public async Task<StreamSample> SampleAsync()
    {
        Assert.DoesNotContain(clusters, static one => one.Process.HasExited);
        var reports = await Task.WhenAll(clusters.Select(static one => one.GetAsync<StreamReport>("/streams")));
        var silo = store.Silos[0];
        int[] ids = [.. clusters.Select(static one => one.Process.Id)];
        var files = new DirectoryInfo(silo.DataFolder).GetFiles("*", SearchOption.AllDirectories).Where(static one => one.Exists)
            .ToLookup(static one => one.Extension == ".log", static one => one.Length / StreamSample.MiB);
        var sample = new StreamSample(Stopwatch.GetElapsedTime(startedAt).TotalMinutes, reports)
        {
            Keys = await CountAsync(""),
            WorkKeys = (await Task.WhenAll(WorkFolders.Select(folder => CountAsync($"streams/{folder}/")))).Sum(),
            Resident = ids.Sum(static id => Measure(id, static one => one.WorkingSet64)) / StreamSample.MiB,
            StoreHeap = await store.ReadMetricAsync(silo, "multidc_process_heap_size_bytes") / StreamSample.MiB,
            StoreResident = Measure(silo.Id!.Value, static one => one.WorkingSet64) / StreamSample.MiB,
            Tables = files[false].Sum(),
            WriteAheadLog = files[true].Sum(),
            ProcessorSeconds = ids.Append(silo.Id!.Value).Sum(static id => Measure(id, static one => one.TotalProcessorTime.TotalSeconds)),
            ScannedRows = await store.ReadMetricAsync(silo, "multidc_store_rows_scanned_total"),
            Previous = samples.LastOrDefault(),
        };
        samples.Add(sample);
        output.WriteLine($"{sample}");
        await File.AppendAllLinesAsync(file, [$"{sample}"]);
        Assert.All(reports, static report => Assert.True(report.Violation is null, report.Violation));
        Assert.DoesNotContain(
            clusters.SelectMany(static one => one.Log), static line => line.Contains("OutOfMemory", StringComparison.Ordinal));
        return sample;
    }

    public void RequireMemoryWithinLimit()
    {
        double[] peaks =
            [store.PeakResidentBytes, .. clusters.Select(static one => Measure(one.Process.Id, static own => own.PeakWorkingSet64))];
        output.WriteLine($"peak resident MiB, the store first: {string.Join(", ", peaks.Select(static bytes => (long)bytes >> 20))}");
        Assert.All(peaks, static bytes => Assert.InRange(bytes, 1, GiB));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var cluster in clusters)
        {
            output.WriteLine($"The log of an application's silo:\n{string.Join('\n', cluster.Log.TakeLast(50))}");
            await cluster.DisposeAsync();
        }

        await store.DisposeAsync();
    }

    private static double Measure(int processId, Func<Process, double> read)
    {
        using var process = Process.GetProcessById(processId);
        return read(process);
    }
}
