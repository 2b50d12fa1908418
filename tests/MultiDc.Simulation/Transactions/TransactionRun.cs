using MultiDc.Linearizability;

namespace MultiDc.Simulation.Transactions;

/// <summary>What a run of transactions has shown.</summary>
/// <param name="Seed">The run.</param>
/// <param name="Violation">Null if there was none.</param>
/// <param name="Time">The virtual time at its end.</param>
/// <param name="Digest">Stands for everything that happened, in order.</param>
/// <param name="Counts">How often each event has happened.</param>
internal sealed record TransactionRunResult(
    ulong Seed, SafetyViolationException? Violation, TimeSpan Time, ulong Digest, TransactionCounts Counts)
{
    /// <summary>The command of its world.</summary>
    public required string World { get; init; }

    /// <summary>What the seed has chosen, if that fits on a line.</summary>
    public string? Plan { get; init; }

    /// <summary>True if the violation is only a missed bound, which a sweep tolerates within the <see cref="MissAllowance"/>.</summary>
    public bool IsMiss { get; init; }

    public string DescribeViolation() =>
        $"VIOLATION in seed {Seed} after {Time.TotalSeconds:0.000} s: {Violation?.Message}\n"
        + (Plan is null ? "" : $"plan: {Plan}\n")
        + $"replay: dotnet run -c Release --project tests/MultiDc.Simulation -- {World} run --seed {Seed} --verbose";
}

/// <summary>One seed: clients under faults, then no client at all, then work that must succeed, then the checks of the history.</summary>
internal static class TransactionRun
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null) =>
        Go("transactions", seed, log, () => new TransactionWorld(new(seed), log) { UsesFollowers = ShardWorld.HasFollowers(seed) }, Go);

    public static TransactionRunResult Go<T>(string name, ulong seed, TextWriter? log, Func<T> create, Action<T> go)
        where T : ShardWorld
    {
        // Somebody else's context would take continuations to other threads.
        var caller = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        using var world = create();
        try
        {
            log?.WriteLine(world.Plan);
            go(world);
        }
        catch (SafetyViolationException violation)
        {
            return new(seed, violation, world.Events.Now, world.Digest.Value, world.Counts) { World = name };
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(caller);
        }

        return new(seed, null, world.Events.Now, world.Digest.Value, world.Counts) { World = name };
    }

    private static void Go(TransactionWorld world)
    {
        Array.ForEach(world.Replicas, static replica => replica.Start());
        world.Faults.Begin();
        var clients = Enumerable.Range(0, world.Plan.Clients).Select(number => new TransactionClient(world, number)).ToArray();
        var working = Array.ConvertAll(clients, client => world.WatchAsync(client.WorkAsync));
        RunUntil(world, "Progress", () => Array.TrueForAll(working, static work => work.IsCompleted) ? null : "a client still waits");

        // What is open must end although nobody wants anything.
        world.Faults.Stop();
        RunUntil(world, "Progress", () => world.Events.Now > world.Faults.OverAt ? null : "the faults go on");
        RunUntil(world, "NoIntentLeft", world.Ledger.DescribeOpen);
        RunUntil(world, nameof(LeaseLives), world.Ledger.DescribeExpiring);

        var finishing = world.WatchAsync(clients[0].FinishAsync);
        RunUntil(world, "Progress", () => finishing.IsCompleted ? null : "the last client still waits");
        RunUntil(world, "NoIntentLeft", world.Ledger.DescribeOpen);
        if (TransactionChecker.Check(world.History) is [var anomaly, ..])
        {
            world.Violations.Report(nameof(TransactionChecker), anomaly.ToString());
        }
    }

    public static void RunUntil(ShardWorld world, string check, Func<string?> describeMissing)
    {
        var until = world.Events.Now + Patience;
        while (describeMissing() is { } missing)
        {
            if (world.Events.Now > until)
            {
                world.Violations.Report(check, $"after {Patience.TotalSeconds} s, {missing}");
            }

            // Looking costs more than a step.
            for (var steps = 0; steps < 50 && world.Events.TryStep(); steps++)
            {
                world.Violations.ThrowIfAny();
            }
        }
    }
}
