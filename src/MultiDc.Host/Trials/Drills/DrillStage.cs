using MultiDc.Storage;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills;

/// <summary>A fault that the drill has caused. Times are in nanoseconds since the start of the drill.</summary>
/// <param name="What">The description.</param>
/// <param name="Datacenter">The affected datacenter.</param>
/// <param name="Shards">The shards whose leaders were affected.</param>
/// <param name="BeganAt">The time before the fault was caused.</param>
/// <param name="HealedAt">The time after the fault was healed.</param>
internal sealed record MadeFault(string What, string Datacenter, IReadOnlyList<int> Shards, long BeganAt, long HealedAt)
{
    /// <summary>The time before the healing began, such as the start of a killed datacenter.</summary>
    public long HealingFrom { get; init; } = HealedAt;
}

/// <summary>How a silo that had lost its data was refilled.</summary>
/// <param name="Silo">The silo.</param>
/// <param name="Shards">The shards of its replicas.</param>
/// <param name="Refused">The number of these replicas that were seen without a vote, because their store was a new one.</param>
/// <param name="Length">The time from the silo's start until all replicas ran and had caught up.</param>
internal sealed record Refill(string Silo, IReadOnlyList<int> Shards, int Refused, TimeSpan Length);

/// <summary>What a scenario works with: the datacenters, the clock, and methods that cause and heal faults.</summary>
internal sealed class DrillStage(LocalSystem system, Action<string> say, TimeProvider time, CancellationToken stop) : IDisposable
{
    private const int LooksUntilRestart = 20;
    private const string SecondActivation = "is activated a second time on purpose";
    private static readonly TimeSpan WholePatience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan LossPatience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(500);

    private readonly string folder = Directory.CreateTempSubdirectory("multidc-drill-").FullName;
    private readonly List<DrillProcess> processes = [];
    private readonly List<MadeFault> faults = [];
    private readonly List<string> restarted = [];
    private readonly List<Refill> refills = [];
    private string? openFault;

    /// <summary>The timestamp of the drill's start. All processes of a machine share this clock.</summary>
    public long StartedAt { get; } = time.GetTimestamp();

    public LocalSystem System => system;

    public TimeProvider Time => time;

    /// <summary>Nanoseconds since the start of the drill.</summary>
    public long Now => time.NanosecondsSince(StartedAt);

    public IReadOnlyList<MadeFault> Faults => faults;

    /// <summary>Silos that had ended themselves and were started again, in this order.</summary>
    public IReadOnlyList<string> Restarted => restarted;

    /// <summary>How often a replica was activated a second time.</summary>
    public int SecondActivations { get; private set; }

    /// <summary>Silos that had lost their data and were refilled.</summary>
    public IReadOnlyList<Refill> Refills => refills;

    /// <summary>
    /// The processes that are asked for the status of the replicas, by datacenter. This costs little. Starting a new process each time
    /// would be a load of its own.
    /// </summary>
    public IReadOnlyDictionary<string, DrillProcess> Observers { get; set; } = new Dictionary<string, DrillProcess>();

    /// <summary>If the load is on registers: the generation of their acceptors. These must run too before a fault begins.</summary>
    public ulong? AcceptorGeneration { get; set; }

    /// <summary>The keyspace whose replicas the views show, as the names of its shards have it.</summary>
    public string Keyspace { get; private set; } = DrillWorkload.Keyspace;

    /// <summary>True if the drill waits for successes, where it would otherwise wait for a time.</summary>
    public bool IsBrief { get; init; }

    public CancellationToken Stop => stop;

    /// <summary>Prints a message with the time.</summary>
    public void Tell(string what) => say($"{time.GetElapsedTime(StartedAt).TotalSeconds,6:0.0} s  {what}");

    /// <summary>Returns the path of a file that is deleted with the stage.</summary>
    public string FileOf(string name) => Path.Combine(folder, name);

    /// <summary>Starts a part in every datacenter that holds data. These processes also become the observers.</summary>
    /// <param name="part">The name of the part.</param>
    /// <param name="settings">Returns the settings of each part, by its number.</param>
    public IReadOnlyList<DrillProcess> StartParts(string part, Func<int, object>? settings = null)
    {
        DrillProcess[] parts =
            [.. system.FullDatacenters.Select((datacenter, i) => StartPart(datacenter, part, settings?.Invoke(i)))];
        Observers = system.FullDatacenters.Zip(parts).ToDictionary(static pair => pair.First, static pair => pair.Second);
        return parts;
    }

    public DrillProcess StartPart(string datacenter, string part, object? settings = null) =>
        Start(datacenter, DrillPartCommand.Of(part, system.ConfigurationOf(datacenter), datacenter, StartedAt, settings));

    /// <summary>Starts a part without workers, and makes it the observer for all datacenters.</summary>
    public void StartObserver(string datacenter)
    {
        var observer = StartPart(datacenter, LoadPart.Name, new LoadSettings(0, Workers: 0, Seed: 1, FileOf("none"), Shards: 1));
        Observers = system.Datacenters.ToDictionary(static name => name, _ => observer);
    }

    /// <summary>Starts this program again in the network of a datacenter. The process ends with the stage.</summary>
    public DrillProcess Start(string datacenter, params string[] command)
    {
        var process = DrillProcess.Start(system, datacenter, command);
        processes.Add(process);
        return process;
    }

    /// <summary>Gives each process an order, by its number, and waits until all are done.</summary>
    public Task OrderAllAsync(IReadOnlyList<DrillProcess> parts, Func<int, Order> order) =>
        Task.WhenAll(parts.Select((part, i) => part.OrderAsync(order(i), stop)));

    /// <summary>Gives each process an order, by its number, and returns the results.</summary>
    public Task<TResult[]> AskAllAsync<TResult>(IReadOnlyList<DrillProcess> parts, Func<int, Order<TResult>> order) =>
        Task.WhenAll(parts.Select((part, i) => part.AskAsync(order(i), stop)));

    /// <summary>Makes the views show a keyspace. Call this again after a split, which renames the shards.</summary>
    public async Task ObserveAsync(string keyspace) =>
        Keyspace = await Observers[system.FullDatacenters[0]].AskAsync(new GroupOrder(keyspace), stop);

    /// <summary>Drops a keyspace. A failure is only printed, because it does not affect the verdict.</summary>
    public async Task DropAsync(string keyspace)
    {
        if (await Observers[system.FullDatacenters[0]].AskAsync(new DropOrder(keyspace), stop) is { IsDropped: false })
        {
            Tell($"keyspace '{keyspace}' may still be there");
        }
    }

    public void Dispose()
    {
        if (openFault is not null)
        {
            Tell($"this fault stays: {openFault}. 'local.sh status' shows it; 'local.sh heal', 'resume', 'start-dc' or 'clock' ends it");
        }

        processes.ForEach(static process => process.Dispose());
        Directory.Delete(folder, recursive: true);
    }

    public Task DoAsync(params string[] verb) => system.DoAsync(stop, verb);

    public Task WaitAsync(TimeSpan length) => Task.Delay(length, time, stop);

    /// <summary>Lets loads run for a time. A brief drill waits instead until each of their counts of successes has grown.</summary>
    /// <param name="length">The time.</param>
    /// <param name="successes">By how much each count must grow.</param>
    /// <param name="loads">Each answers <see cref="SuccessesOrder"/>.</param>
    public Task LetWorkAsync(TimeSpan length, int successes, params IReadOnlyList<DrillProcess> loads)
    {
        return IsBrief ? UntilGrownAsync(successes, CountAsync) : WaitAsync(length);

        async Task<long[]> CountAsync() => [.. (await AskAllAsync(loads, static _ => new SuccessesOrder())).SelectMany(static own => own)];
    }

    /// <summary>Waits until each count has grown by so much.</summary>
    public async Task UntilGrownAsync(int successes, Func<Task<long[]>> countAsync)
    {
        var before = await countAsync();
        await UntilAsync(
            $"some clients had fewer than {successes} successes",
            async () => (await countAsync()).Zip(before).All(count => count.First >= count.Second + successes));
    }

    /// <summary>Polls until a condition holds. If it never does, the drill ends with the given description.</summary>
    public async Task UntilAsync(string failure, Func<Task<bool>> holdsAsync)
    {
        var startedAt = time.GetTimestamp();
        while (!await holdsAsync())
        {
            if (time.GetElapsedTime(startedAt) > WholePatience)
            {
                throw new DrillFailedException(
                    $"{failure} within {WholePatience.TotalMinutes:0} minutes; the logs are below {system.Folder}");
            }

            await WaitAsync(LookPause);
        }
    }

    /// <summary>Returns the status of all replicas, as a datacenter sees it.</summary>
    public async Task<ReplicaView> ViewAsync(string from) => ReplicaView.Parse(
        Observers.TryGetValue(from, out var observer)
            ? await observer.AskAsync(new StatusOrder(), stop)
            : await system.AskAsync(stop, "multidc", from, "status", "--json", "--timeout", "30"),
        Keyspace);

    /// <summary>Resumes a paused silo. If its cluster has declared it dead meanwhile, it ends itself. Then this starts it again.</summary>
    public async Task ResumeAsync(string silo)
    {
        await DoAsync("resume", silo);
        for (var looks = 0; looks < 20; looks++)
        {
            if (await system.StateOfAsync(silo, stop) == "stopped")
            {
                await DoAsync("start", silo);
                return;
            }

            await WaitAsync(LookPause);
        }
    }

    /// <summary>Kills a silo and deletes its data folder.</summary>
    public async Task WipeAsync(string silo)
    {
        await DoAsync("kill", silo);
        await DoAsync("wipe", silo);
    }

    /// <summary>Kills the Redis of a datacenter and deletes its data.</summary>
    public async Task ForgetAsync(string datacenter)
    {
        await DoAsync("kill-redis", datacenter);
        await DoAsync("wipe-redis", datacenter);
    }

    /// <summary>How often silos have logged that their membership table has lost its entries.</summary>
    public int LossesTold => system.CountInLogs("has lost its entries");

    /// <summary>Waits until another silo logs that, which it does when it reaches its Redis again.</summary>
    public async Task UntilLossIsToldAsync(int before)
    {
        var startedAt = time.GetTimestamp();
        while (LossesTold == before)
        {
            if (time.GetElapsedTime(startedAt) > LossPatience)
            {
                Tell($"no silo has noticed it within {LossPatience.TotalSeconds:0} s");
                return;
            }

            await WaitAsync(LookPause);
        }
    }

    /// <summary>Watches the replicas of a silo that has restarted without its data, until they have recovered.</summary>
    public async Task WatchRefillAsync(string silo, string datacenter, IReadOnlyList<int> shards)
    {
        var startedAt = time.GetTimestamp();
        var refused = new HashSet<int>();
        for (var view = await ViewAsync(datacenter); !view.IsWhole(system.Silos.Count); view = await ViewAsync(datacenter))
        {
            refused.UnionWith(view.InState(datacenter, "refused", "joining").Intersect(shards));
            if (time.GetElapsedTime(startedAt) > WholePatience)
            {
                throw new DrillFailedException(
                    $"{silo} was not refilled within {WholePatience.TotalMinutes:0} minutes; the logs are below {system.Folder}");
            }

            await WaitAsync(LookPause);
        }

        refills.Add(new(silo, shards, refused.Count, time.GetElapsedTime(startedAt)));
        Tell($"the replicas of shards {string.Join(' ', shards)} run and have caught up; "
            + $"{refused.Count} of {shards.Count} were seen without a vote first");
    }

    /// <summary>Counts the second activations that the silos force by themselves, for some time.</summary>
    public async Task WatchSecondActivationsAsync(TimeSpan length)
    {
        var from = system.FullDatacenters[0];
        var view = await ViewAsync(from);
        var (before, beganAt) = (system.CountInLogs(SecondActivation), Now);
        await WaitAsync(length);
        SecondActivations = system.CountInLogs(SecondActivation) - before;
        if (SecondActivations == 0)
        {
            throw new DrillFailedException(
                "no silo forced a second activation: it takes \"up --set MultiDc:UnsafeSecondActivationPeriod=00:00:10\"");
        }

        faults.Add(new($"{SecondActivations} replicas were activated a second time", from, [.. view.LeaderOf.Keys.Order()], beganAt, Now));
    }

    /// <summary>Kills all silos of a datacenter. Waits for <c>meanwhile</c> and then for the length, and starts them again.</summary>
    public Task KillDatacenterAsync(string name, IReadOnlyList<int> led, TimeSpan length, Func<Task>? meanwhile = null)
    {
        return FaultAsync($"kill -9 of all of {name}", name, led, KillAsync, length, () => DoAsync("start-dc", name));

        async Task KillAsync()
        {
            await DoAsync("kill-dc", name);
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
        }
    }

    /// <summary>Cuts a datacenter off in both directions, waits, and connects it again.</summary>
    public Task CutOffAsync(string name, IReadOnlyList<int> led, TimeSpan length) =>
        FaultAsync($"{name} is cut off", name, led, () => DoAsync("cut", name), length, () => DoAsync("heal"));

    /// <summary>Causes a fault, waits, and heals it.</summary>
    public async Task FaultAsync(
        string what, string datacenter, IReadOnlyList<int> shards, Func<Task> make, TimeSpan length, Func<Task> undo)
    {
        Tell(AcceptorGeneration is null && shards.Count > 0 ? $"{what}; watching shards {string.Join(' ', shards)}" : what);
        var beganAt = Now;
        var outerFault = openFault;
        openFault = outerFault is null ? what : $"{outerFault}, and {what}";
        await make();
        await WaitAsync(length);
        var healingFrom = Now;
        await undo();
        openFault = outerFault;

        // All registers count as one shard.
        faults.Add(new(what, datacenter, AcceptorGeneration is null ? shards : [0], beganAt, Now) { HealingFrom = healingFrom });
    }

    /// <summary>
    /// Waits until every replica runs, follows a leader and has caught up. Call this when no fault is active. On a busy machine, a cluster
    /// may declare a silo dead while it starts, and the silo then ends itself. Such a silo is started again, as a supervisor would do.
    /// </summary>
    public async Task<ReplicaView> UntilWholeAsync()
    {
        var startedAt = time.GetTimestamp();
        var from = system.Datacenters.First();
        for (var (looks, trouble) = (1, ""); ; looks++, await WaitAsync(LookPause))
        {
            try
            {
                var view = await ViewAsync(from);
                if (view.IsWhole(system.Silos.Count)
                    && (AcceptorGeneration is not { } generation || view.AcceptorsOf(generation).Count == system.Silos.Count))
                {
                    return view;
                }

                if (looks % LooksUntilRestart == 0)
                {
                    await StartStoppedAsync();
                }
            }
            catch (DrillFailedException exception)
            {
                trouble = $": {exception.Message}";
            }

            if (time.GetElapsedTime(startedAt) > WholePatience)
            {
                throw new DrillFailedException(
                    $"not all replicas came back within {WholePatience.TotalMinutes:0} minutes{trouble}; "
                    + $"the logs are below {system.Folder}");
            }
        }
    }

    /// <summary>Stops the silos of a datacenter gracefully, inspects their stores, and starts the silos again.</summary>
    public async Task InspectStoresAsync(string datacenter, Action<StoreInspection> look)
    {
        foreach (var silo in system.Silos[datacenter])
        {
            if (await system.StateOfAsync(silo, stop) != "stopped")
            {
                await DoAsync("stop", silo);
            }
        }

        try
        {
            foreach (var silo in system.Silos[datacenter])
            {
                using var store = StoreInspection.Open(Path.Combine(system.Folder, silo, "store"));
                look(store);
            }
        }
        finally
        {
            foreach (var silo in system.Silos[datacenter])
            {
                await DoAsync("start", silo, "--no-wait");
            }
        }
    }

    /// <summary>Starts the silos that have ended themselves, and remembers them.</summary>
    public async Task StartStoppedAsync()
    {
        foreach (var silo in await system.FindStoppedAsync(stop))
        {
            Tell($"{silo} has ended itself and is started again");
            restarted.Add(silo);
            await DoAsync("start", silo, "--no-wait");
        }
    }
}
