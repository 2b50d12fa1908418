namespace MultiDc.Trials.Drills.Gray;

/// <summary>The large puts of a bulk load or an overload. They come from a process of their own, as from another application.</summary>
internal sealed class GrayWriters(GrayFault fault, string[] stores, DrillProcess process, DrillStage stage)
{
    private const int QuietSeconds = 3;
    private const int RampSeconds = 2;
    private const int CapacitySeconds = 5;
    private const int RecoverySeconds = 10;

    private readonly string keyspace = fault.IsOverload ? DrillWorkload.Keyspace : $"drill-bulk-{stage.Now:x}-{Environment.ProcessId}";
    private Dictionary<string, double> capacities = [];
    private Dictionary<string, GrayCall[]> calls = [];
    private GrayWindow? quiet;

    public DrillProcess Process => process;

    private bool HasOwnKeyspace => !fault.IsOverload && stores.Contains(MultiDcStore.Name);

    /// <summary>Creates the keyspace, and opens the connections and sessions with small puts.</summary>
    public async Task PrepareAsync()
    {
        if (HasOwnKeyspace)
        {
            await stage.DoAsync("multidc", GrayFault.Leading, "keyspace", "create", keyspace, "--shards", "8", "--timeout", "120");
            await stage.Observers[GrayFault.Leading].OrderAsync(new GatherLeadersOrder(keyspace), stage.Stop);
        }

        await StartAsync(store => new(store, keyspace, ValueBytes: 1_024, PutRate: 0, GetRate: 0, Writers: 8));
        await stage.UntilGrownAsync(32, () => process.AskAsync(new SuccessesOrder(), stage.Stop));
        await CollectAsync();
    }

    /// <summary>Starts the load. Before an overload, it measures the normal latency and the capacity under the fault.</summary>
    public async Task StartAsync()
    {
        if (!fault.IsOverload)
        {
            await StartAsync(ClosedLoop);
            return;
        }

        quiet = await WaitAsync(QuietSeconds);
        await StartAsync(ClosedLoop);
        await WaitAsync(RampSeconds);
        var busy = await WaitAsync(CapacitySeconds);
        await CollectAsync();
        capacities = calls.ToDictionary(static store => store.Key, store => busy.RateOf(store.Value));
        await StartAsync(store => ClosedLoop(store) with { Writers = 0, PutRate = fault.TimesCapacity * capacities[store] });
    }

    /// <summary>Ends the load. After an overload, it waits until the latency should have been normal for a while.</summary>
    public Task StopAsync() => Task.WhenAll(CollectAsync(), WaitAsync(fault.IsOverload ? RecoverySeconds + QuietSeconds : 0));

    public Task CleanUpAsync() => HasOwnKeyspace ? stage.DropAsync(keyspace) : Task.CompletedTask;

    public WriterFigures Measure(string store, GrayWindow window) => new(window.Measure(calls[store]), MbitOf(window.RateOf(calls[store])));

    public OverloadFigures? MeasureOverload(string store, GrayWindow window, GrayCall[] smallPuts)
    {
        var later = new GrayWindow(window.To + RecoverySeconds, window.To + RecoverySeconds + QuietSeconds);
        return quiet is null ? null : new(MbitOf(capacities[store]), quiet.PercentileMs(smallPuts, 90), later.PercentileMs(smallPuts, 90));
    }

    private double MbitOf(double putsPerSecond) => Math.Round(putsPerSecond * fault.ValueBytes * 8 / 1e6, 3);

    private StartCallsOrder ClosedLoop(string store) => new(store, keyspace, fault.ValueBytes, PutRate: 0, GetRate: 0, fault.Writers);

    private Task StartAsync(Func<string, StartCallsOrder> load) =>
        Task.WhenAll(stores.Select(store => process.OrderAsync(load(store), stage.Stop)));

    private async Task CollectAsync() => calls = await process.AskAsync(new StopCallsOrder(), stage.Stop);

    private async Task<GrayWindow> WaitAsync(int seconds)
    {
        var from = stage.Now / 1e9;
        await stage.WaitAsync(TimeSpan.FromSeconds(seconds));
        return new(from, from + seconds);
    }
}
