using MultiDc.Raft;

namespace MultiDc.Trials.Drills;

/// <summary>The faults of each drill.</summary>
internal static class DrillScenarios
{
    /// <summary>In a brief drill, warm-up and healing end after so many successes in each datacenter.</summary>
    public const int Successes = 30;

    /// <summary>The additional round-trip time of a slow connection.</summary>
    private const string SlowMs = "400";

    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FlapLength = TimeSpan.FromSeconds(8);

    /// <summary>Within this time, every silo reads the membership table at least once.</summary>
    private static readonly TimeSpan MembershipReads = TimeSpan.FromSeconds(8);

    /// <summary>The default length of the fault, or of the whole drill if it has no rounds.</summary>
    public static TimeSpan UsualLength(DrillKind kind) => TimeSpan.FromSeconds(kind switch
    {
        DrillKind.DcLoss or DrillKind.WitnessLoss or DrillKind.WipedStore => 10,
        DrillKind.SlowLink => 30,
        DrillKind.RedisLoss or DrillKind.DoubleActivation => 60,
        DrillKind.Flapping => 180,
        DrillKind.Chaos or DrillKind.Quiet => 600,
        _ => 20,
    });

    public static async Task PlayAsync(DrillStage stage, FaultOptions options, IReadOnlyList<DrillProcess> loads)
    {
        switch (options.Kind)
        {
            case DrillKind.Quiet:
                await stage.WaitAsync(options.FaultLength);
                return;
            case DrillKind.DoubleActivation:
                await stage.WatchSecondActivationsAsync(options.FaultLength);
                return;
            case DrillKind.RollingRestart:
                await RestartAllAsync(stage);
                return;
            case DrillKind.Grow:
                await new GrowScenario(stage, new SeededRandomSource(options.Seed)).PlayAsync();
                return;
            case DrillKind.NewCa:
                await new NewCaScenario(stage).PlayAsync();
                return;
            case DrillKind.Flapping:
                await FlapAsync(stage, options.FaultLength);
                return;
            case DrillKind.Chaos:
                await RageAsync(stage, options);
                return;
        }

        for (var round = 0; round < options.Rounds; round++)
        {
            var view = await stage.UntilWholeAsync();
            await (options.Forget ? ForgetAsync(stage, options.FaultLength, view) : OnceAsync(stage, options.Kind, options.FaultLength, view));
            await stage.LetWorkAsync(Settle, Successes, loads);
        }
    }

    private static async Task OnceAsync(DrillStage stage, DrillKind kind, TimeSpan length, ReplicaView view)
    {
        var victim = view.Leading(stage.System.FullDatacenters);
        var led = view.LedBy(victim);
        switch (kind)
        {
            case DrillKind.WitnessLoss:
                var witness = stage.System.Witnesses.First();
                await stage.FaultAsync($"kill -9 of all of {witness}, the witness", witness, [.. view.LeaderOf.Keys.Order()], () => stage.DoAsync("kill-dc", witness), length, () => stage.DoAsync("start-dc", witness));
                break;
            case DrillKind.DcLoss:
                await stage.KillDatacenterAsync(victim, led, length);
                break;
            case DrillKind.Partition:
                await stage.CutOffAsync(victim, led, length);
                break;
            case DrillKind.Oneway:
                await stage.FaultAsync($"nothing gets out of {victim}", victim, led, () => stage.DoAsync("cut-oneway", victim), length, () => stage.DoAsync("heal"));
                break;
            case DrillKind.Pause:
                var (silo, ofSilo) =
                    stage.AcceptorGeneration is { } generation ? (view.AcceptorsOf(generation)[victim], []) : view.LeadingSilo(victim);
                await stage.FaultAsync($"{silo} stands still", victim, ofSilo, () => stage.DoAsync("pause", silo), length, () => stage.ResumeAsync(silo));
                break;
            case DrillKind.WipedStore:
                var (wiped, ofWiped) = view.LeadingSilo(victim);
                await stage.FaultAsync(
                    $"{wiped} is killed and its data folder deleted", victim, ofWiped, () => stage.WipeAsync(wiped), length, () => stage.DoAsync("start", wiped));
                await stage.WatchRefillAsync(wiped, victim, view.On(wiped));
                break;
            case DrillKind.SlowLink:
                await stage.FaultAsync($"{victim} is {SlowMs} ms further away", victim, led, () => stage.DoAsync("slow", victim, SlowMs), length, () => stage.DoAsync("heal"));
                break;
            case DrillKind.RedisLoss:
                await stage.FaultAsync($"the Redis of {victim} is killed", victim, led, () => stage.DoAsync("kill-redis", victim), length, () => stage.DoAsync("start-redis", victim));
                break;
            case DrillKind.PostgresLoss:
                await stage.FaultAsync($"the PostgreSQL of {victim} is killed", victim, led, () => stage.DoAsync("kill-postgres", victim), length, () => stage.DoAsync("start-postgres", victim));
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(kind), kind, null);
        }
    }

    // Orleans uses the membership table only when its version is higher than the one that a silo knows. Each start of another silo raises
    // the version. So a silo that is missing in the table may end only after several starts.
    private static async Task ForgetAsync(DrillStage stage, TimeSpan length, ReplicaView view)
    {
        await stage.StartStoppedAsync();
        var victim = view.Leading(stage.System.FullDatacenters);
        var told = stage.LossesTold;
        await stage.FaultAsync($"the Redis of {victim} is killed and comes back empty", victim, view.LedBy(victim), () => stage.ForgetAsync(victim), length, () => stage.DoAsync("start-redis", victim));
        await stage.UntilLossIsToldAsync(told);
        await stage.WaitAsync(Settle);
        var silo = stage.System.Silos[victim][^1];
        for (var i = 0; i < 2; i++)
        {
            await stage.DoAsync("stop", silo);
            await stage.DoAsync("start", silo);
        }

        await stage.FaultAsync($"{silo} is restarted", victim, view.LedBy(victim), () => stage.DoAsync("stop", silo), TimeSpan.Zero, () => stage.DoAsync("start", silo));
        await stage.WaitAsync(MembershipReads);
        await stage.StartStoppedAsync();
    }

    private static async Task RestartAllAsync(DrillStage stage)
    {
        foreach (var (datacenter, silos) in stage.System.Silos.OrderBy(static d => d.Key, StringComparer.Ordinal))
        {
            foreach (var silo in silos)
            {
                await RestartAsync(stage, datacenter, silo);
            }
        }
    }

    /// <summary>Stops a silo gracefully when all replicas run, and starts it again.</summary>
    public static async Task RestartAsync(DrillStage stage, string datacenter, string silo)
    {
        var view = await stage.UntilWholeAsync();
        var (leading, shards) = view.LedBy(datacenter).Length > 0 ? view.LeadingSilo(datacenter) : (silo, []);
        await stage.FaultAsync(
            $"{silo} is restarted", datacenter, leading == silo ? shards : view.LedBy(datacenter), () => stage.DoAsync("stop", silo),
            TimeSpan.Zero, () => stage.DoAsync("start", silo));
    }

    private static async Task FlapAsync(DrillStage stage, TimeSpan length)
    {
        for (var rounds = (int)(length / (2 * FlapLength)); rounds > 0; rounds--)
        {
            // Do not wait until all replicas have recovered from the last cut.
            var view = await stage.ViewAsync(stage.System.Datacenters.First());
            var victim = view.Leading(stage.System.FullDatacenters);
            await stage.CutOffAsync(victim, view.LedBy(victim), FlapLength);
            await stage.WaitAsync(FlapLength);
        }

        await stage.UntilWholeAsync();
    }

    private static async Task RageAsync(DrillStage stage, FaultOptions options)
    {
        var random = new SeededRandomSource(options.Seed);
        DrillKind[] kinds = [DrillKind.DcLoss, DrillKind.Partition, DrillKind.Oneway, DrillKind.Pause, DrillKind.SlowLink, DrillKind.RedisLoss,
            .. stage.System.Witnesses.Any() ? [DrillKind.WitnessLoss] : Array.Empty<DrillKind>(),
            .. stage.System.Store == "postgres" ? [DrillKind.PostgresLoss] : Array.Empty<DrillKind>()];
        using var over = new CancellationTokenSource(options.FaultLength);
        while (!over.IsCancellationRequested)
        {
            // Do not always wait until all replicas have recovered, so that faults can overlap.
            var view = random.Next(0, 2) == 0 ? await stage.UntilWholeAsync() : await stage.ViewAsync(stage.System.Datacenters.First());
            if (view.LeaderOf.Count > 0)
            {
                await OnceAsync(stage, kinds[random.Next(0, kinds.Length)], TimeSpan.FromSeconds(random.Next(3, 15)), view);
            }

            await stage.WaitAsync(TimeSpan.FromSeconds(random.Next(1, 8)));
        }

        await stage.UntilWholeAsync();
    }
}
