using MultiDc.Access;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Demo;

/// <summary>Runs the demo. The code has the same order as the output.</summary>
internal sealed class DemoRun(DemoOptions options, IReadOnlyList<KeyValuePair<string, string>> rows, IDemoDisplay display, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan StartDeadline = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(2);

    private readonly DemoCluster cluster = new(options);
    private readonly List<DemoClient> clients = [];
    private List<DemoClient> readers = [];
    private readonly List<TimeSpan> writePauses = [];
    private readonly List<TimeSpan> registerPauses = [];
    private readonly HistoryRecorder recorder = new(time, DemoCluster.Keyspace, time.GetTimestamp());
    private ulong acceptorGeneration;

    /// <summary>Runs the demo up to the final reads.</summary>
    /// <exception cref="DemoFailedException">The demo could not continue. This says nothing about the data.</exception>
    public async Task<DemoOutcome> RunAsync(CancellationToken stop)
    {
        await StartAsync(stop);
        var workload = new Workload(recorder, clients, readers, rows, options);
        var ofRegisters = recorder.ForKeyspace(DemoCluster.Registers);
        var flags = new RegisterWorkload(ofRegisters, clients, time, options.Seed);
        using var workEnds = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var watching = WatchAsync(workEnds.Token);

        var startedAt = time.GetTimestamp();
        await workload.LoadAsync(stop);
        display.Say($"loaded {rows.Count:n0} rows in {time.GetElapsedTime(startedAt).TotalSeconds:0.0} s; every one is acknowledged by a majority of datacenters");

        await UntilAsync(() => IsWholeAsync(stop), "the acceptors of the registers did not start", stop);
        display.Say("beside the shards, every datacenter reads and writes registers, which have no leader");

        startedAt = time.GetTimestamp();
        display.Say($"{options.Workers} readers and {options.Workers} writers in every datacenter, and {options.Increments:n0} increments of one counter from all of them");
        var counting = workload.CountAsync(stop);
        var working = Task.WhenAll(workload.ReadAndWriteAsync(workEnds.Token), flags.ReadAndWriteAsync(workEnds.Token));
        for (var kill = 1; kill <= options.Kills; kill++)
        {
            if (kill == 1)
            {
                await UntilAsync(() => workload.Incremented >= options.Increments / 2 || counting.IsCompleted, "the counter did not get half-way", stop);
            }

            await KillAndReviveAsync(kill, workload, ofRegisters, stop);
        }

        await UntilAsync(() => counting.IsCompleted && time.GetElapsedTime(startedAt) >= options.Duration, "the counter did not get to its end", stop);
        await counting;
        await workEnds.CancelAsync();
        await Task.WhenAll(working, watching);

        display.Say("all quiet; reading every key once more");
        var readFrom = recorder.Now;
        await Task.WhenAll(workload.ReadAllAsync(stop), flags.ReadAllAsync(stop));
        return new([.. recorder.Operations], readFrom, options.Increments, writePauses)
        {
            RegisterHistory = [.. ofRegisters.Operations], RegisterPauses = registerPauses,
        };
    }

    public async ValueTask DisposeAsync()
    {
        // End the processes first. Then clients do not wait for a graceful end of their connections.
        cluster.Dispose();
        await Task.WhenAll(clients.Union(readers).Select(static client => client.DisposeAsync().AsTask()));
    }

    private async Task StartAsync(CancellationToken stop)
    {
        foreach (var datacenter in cluster.Datacenters)
        {
            datacenter.Start();
        }

        display.Say($"three datacenters start, each its own process and Orleans cluster, below {options.Folder}");
        using var connecting = CancellationTokenSource.CreateLinkedTokenSource(stop);
        connecting.CancelAfter(StartDeadline);
        try
        {
            clients.AddRange(await ConnectAsync());

            // Clients that write know the leaders, and read from them. Stale reads (options.Break) appear only if readers have clients of
            // their own: these read from their local datacenter.
            readers = options.Break is null ? clients : [.. await ConnectAsync()];
            if (options.Secure)
            {
                await GrantAsync(connecting.Token);
            }
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Failed("the datacenters did not come up");
        }

        await UntilAsync(async () => (await ViewAsync(stop)).IsWhole(cluster.Datacenters.Count), "the shards did not find leaders", stop);
        display.Say($"{options.Shards} shards with a replica in every datacenter, all with a leader");
        if (!options.Secure)
        {
            await CreateRegistersAsync(clients[0], stop);
        }

        Task<DemoClient[]> ConnectAsync() => Task.WhenAll(cluster.Datacenters.Select(d => DemoClient.ConnectAsync(d.Name, cluster, DemoCluster.User, connecting.Token)));
    }

    private async Task GrantAsync(CancellationToken stop)
    {
        var administrator = await DemoClient.ConnectAsync(cluster.Datacenters[0].Name, cluster, DemoCluster.Administrator, stop);
        await using (administrator)
        {
            await UntilAsync(
                () => administrator.GrantAsync(new(DemoCluster.User, DemoCluster.Keyspace, "", AccessRight.Write)),
                "the clients got no rights", stop);
            await CreateRegistersAsync(administrator, stop);
            await UntilAsync(
                () => administrator.GrantAsync(new(DemoCluster.User, DemoCluster.Registers, "", AccessRight.Write)),
                "the clients got no rights", stop);
        }

        display.Say($"all connections are encrypted; the clients are user '{DemoCluster.User}', who may only read and write these keys");
    }

    // Their acceptors start while the rows are loaded.
    private async Task CreateRegistersAsync(DemoClient creator, CancellationToken stop)
    {
        var (generation, problem) = await RegisterKeyspace.CreateAsync(creator.Client, DemoCluster.Registers, time, stop);
        acceptorGeneration =
            problem is null ? generation : throw new DemoFailedException($"{problem}; the logs are below {options.Folder}");
    }

    private async Task KillAndReviveAsync(int kill, Workload workload, HistoryRecorder ofRegisters, CancellationToken stop)
    {
        var view = await ViewAsync(stop);
        var victim = cluster.Datacenters.MaxBy(datacenter => view.LedBy(datacenter.Name).Length)!;
        var led = view.LedBy(victim.Name);
        var killedAt = recorder.Now;
        await victim.KillAsync();
        display.Say($"kill {kill} of {options.Kills}: kill -9 of {victim.Name}, which led shards {string.Join(' ', led)}; "
            + $"the counter stood at {workload.Incremented}");

        await Task.Delay(options.Downtime, time, stop);
        var (others, until) = (cluster.Gateways.Keys.Where(name => name != victim.Name), recorder.Now);
        registerPauses.Add(RegisterWorkload.LongestPause([.. ofRegisters.Operations], others, killedAt, until));
        var pause = TimeSpan.Zero;
        await UntilAsync(
            () =>
            {
                var writes = Pauses.OfWrites(recorder.Operations, options.Shards);
                pause = writes.Longest(led, killedAt, recorder.Now);
                return writes.HaveAnswered(led, killedAt);
            },
            $"writes did not resume without {victim.Name}",
            stop);
        writePauses.Add(pause);
        display.Say($"writes to its shards paused for {pause.TotalSeconds:0.00} s at the longest, and went on without {victim.Name}");
        display.Say($"writes to registers paused for {registerPauses[^1].TotalSeconds:0.00} s at the longest in the other datacenters");

        var revivedAt = time.GetTimestamp();
        victim.Start();
        await UntilAsync(() => IsWholeAsync(stop), $"{victim.Name} did not come back", stop);
        display.Say($"{victim.Name} is back and has caught up, {time.GetElapsedTime(revivedAt).TotalSeconds:0.0} s after its start");
        await Task.Delay(Settle, time, stop);
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        var (doneBefore, at) = (recorder.Done, time.GetTimestamp());
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
                var view = await ViewAsync(stop);
                var (done, now) = (recorder.Done, time.GetTimestamp());
                display.Show(view, cluster.Datacenters, (done - doneBefore) / time.GetElapsedTime(at, now).TotalSeconds, recorder.TakeLatencies());
                (doneBefore, at) = (done, now);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private async Task<bool> IsWholeAsync(CancellationToken stop) => await ViewAsync(stop) is var view
        && view.IsWhole(cluster.Datacenters.Count) && view.AcceptorsOf(acceptorGeneration).Count == cluster.Datacenters.Count;

    // Uses a client whose datacenter is running.
    private async Task<ReplicaView> ViewAsync(CancellationToken stop)
    {
        var alive = clients.FirstOrDefault(c => cluster.Datacenters.Any(d => d.Name == c.Datacenter && d.IsRunning)) ?? clients[0];
        return new(DemoCluster.Keyspace, options.Shards, await alive.Client.GetStatusAsync(stop));
    }

    private Task UntilAsync(Func<bool> condition, string otherwise, CancellationToken stop) => UntilAsync(() => Task.FromResult(condition()), otherwise, stop);

    private async Task UntilAsync(Func<Task<bool>> condition, string otherwise, CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        while (!await condition())
        {
            if (time.GetElapsedTime(startedAt) > StartDeadline + options.Duration)
            {
                throw Failed(otherwise);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), time, stop);
        }
    }

    private DemoFailedException Failed(string what) => new(
        cluster.Datacenters.FirstOrDefault(static d => !d.IsRunning) is { } dead ? $"{what}: {dead.DescribeExit()}" : $"{what} in time; the logs are below {options.Folder}");
}

/// <summary>The demo could not continue.</summary>
internal sealed class DemoFailedException(string message) : Exception(message);
