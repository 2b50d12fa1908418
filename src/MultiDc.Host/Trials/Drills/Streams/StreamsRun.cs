using MultiDc.Trials.Drills.Applications;

namespace MultiDc.Trials.Drills.Streams;

/// <summary>One run of <c>multidc drill streams</c>.</summary>
internal sealed class StreamsRun(StreamsOptions options, ApplicationClusters clusters, DrillStage stage)
{
    // Long enough for two periodic scans, which find what a lost notification has left behind.
    private static readonly TimeSpan DeliveryPatience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan RejectionPatience = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(2);

    private int faultNumber;

    private int Links => clusters.Names.Length;

    private bool HasWaitingStreams => faultNumber == 1 && options.WaitingStreams > 0;

    public async Task<StreamsReport> PlayAsync()
    {
        var faults = new ClusterFaults(clusters, stage) { Prepare = PrepareAsync, Prolong = ProlongAsync };
        await clusters.StartAllAsync();
        if (options.OnlyKills)
        {
            await faults.PlayKillsAsync(options.Rounds);
        }
        else
        {
            await faults.PlayAsync(options.Rounds);
            await faults.SplitAsync();
        }

        stage.Tell("the producers stop, and the consumers catch up");
        await clusters.SendAllAsync("rest");
        await WaitWhileShrinkingAsync(CountMissingAsync);
        clusters.KillAll();
        var report = new StreamsReport(await ReadHistoryAsync(), Links, await CountParkedAsync(), faults.Caused);
        if (report.IsKept)
        {
            await stage.DropAsync(clusters.Keyspace);
        }
        else
        {
            stage.Tell($"keyspace '{clusters.Keyspace}' is kept for inspection");
        }

        return report;
    }

    // A stream runs in its first caller's cluster, and does not return after a fault. So each victim opens a new one.
    private async Task PrepareAsync(string victim)
    {
        faultNumber++;
        var line = $"switch {string.Join('/', clusters.Names.OrderBy(name => name != victim))}/{faultNumber}";
        await clusters[victim].SendAsync(line, stage.Stop);
        await clusters.SendAllAsync(line, except: victim);
        if (HasWaitingStreams)
        {
            stage.Tell($"{victim} leaves an undelivered event in each of {options.WaitingStreams:n0} streams");
            await clusters[victim].SendAsync($"hold {options.WaitingStreams}", stage.Stop);
        }

        await clusters.LetWorkAsync();
    }

    private async Task ProlongAsync(ClusterFaultKind kind)
    {
        // The return of the datacenter would wake the streams too, and hide that the survivors have not.
        if (HasWaitingStreams && await WaitWhileShrinkingAsync(CountWaitingAsync) is > 0 and var left)
        {
            throw new DrillFailedException($"the surviving clusters have not delivered the events of {left:n0} waiting streams");
        }

        if (kind == ClusterFaultKind.Partition)
        {
            await WaitForRejectionAsync();
        }
    }

    // Producers retry for longer than a takeover lasts, so a short fault causes no rejection that could be checked.
    private async Task WaitForRejectionAsync()
    {
        var startedAt = stage.Time.GetTimestamp();
        var before = (await ReadHistoryAsync()).Rejected.Count;
        while (stage.Time.GetElapsedTime(startedAt) < RejectionPatience && (await ReadHistoryAsync()).Rejected.Count == before)
        {
            await stage.WaitAsync(LookPause);
        }
    }

    // Returns how many are still missing.
    private async Task<int> WaitWhileShrinkingAsync(Func<Task<int>> countMissing)
    {
        var fewest = int.MaxValue;
        var shrankAt = stage.Time.GetTimestamp();
        while (await countMissing() is > 0 and var missing)
        {
            if (missing < fewest)
            {
                fewest = missing;
                shrankAt = stage.Time.GetTimestamp();
            }
            else if (stage.Time.GetElapsedTime(shrankAt) > DeliveryPatience)
            {
                stage.Tell($"{missing:n0} deliveries are still missing after {DeliveryPatience.TotalMinutes:0} minutes without progress");
                return missing;
            }

            await stage.WaitAsync(LookPause);
        }

        return 0;
    }

    private async Task<int> CountWaitingAsync()
    {
        var history = await ReadHistoryAsync();
        return history.Acknowledged.Count(one => one.IsWaiting && !history.Arrivals.ContainsKey(one));
    }

    private async Task<int> CountMissingAsync()
    {
        foreach (var stream in (await ReadHistoryAsync()).ChainedStreams)
        {
            await clusters[clusters.Names[0]].SendAsync($"read {stream}", stage.Stop);
        }

        return DeliveryCheck.CountMissing(await ReadHistoryAsync(), Links);
    }

    private async Task<int> CountParkedAsync()
    {
        var prefix = $"{clusters.Application}/streams/parked/";
        var found = await stage.System.AskAsync(
            stage.Stop, "multidc", clusters.Names[0], "scan", prefix, "--keyspace", clusters.Keyspace, "--timeout", "180");
        return found.Split('\n').Count(line => line.StartsWith(prefix, StringComparison.Ordinal));
    }

    private async Task<StreamHistory> ReadHistoryAsync() =>
        new(await Task.WhenAll(clusters.EventFiles.Select(file => File.ReadAllTextAsync(file, stage.Stop))));
}
