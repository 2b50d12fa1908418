using System.CommandLine;
using MultiDc.Simulation.Registers;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation;

/// <summary>The command line.</summary>
internal static class SimulationCommand
{
    public const int Clean = 0;
    public const int FoundViolations = 1;

    private const string Description = """
        Whole Raft groups, the product's cores in the product's pumps, over a simulated network, disks and clocks. One seed is one run.

          run --seed 7                          one run, in figures
          replay --seed 7                       the same run, with everything that happens written to a file
          sweep --seeds 1000 --minutes 10       many runs; ends after ten minutes at the latest
          registers sweep --seeds 10000         the same for keyspaces of registers, which Paxos decides
          transactions sweep --seeds 10000      the same for transactions over three shards
          backups sweep --seeds 5000            the same for continuous backups to a bucket
          grains sweep --seeds 5000             the same for global grains in several Orleans clusters
          streams sweep --seeds 5000            the same for durable streams
          deadlines sweep --seeds 1000          the same for the deadlines of grains
          availability sweep --seeds 2000       the same for latency and failed calls under gray failures
          indexes sweep --seeds 2000            the same for grain indexes and their queries
          trips grains                          the round trips of grain calls; "trips streams" counts those of events

        Exit codes: 0 no violation, 1 a violation was found. A sweep of availability tolerates missed bounds in 0.5% of the seeds.
        """;

    public static RootCommand Create() => new(Description)
    {
        RunCommand.Create(), ReplayCommand.Create(), SweepCommand.Create(), RegistersCommand.Create(),
        new TransactionsCommand(TransactionRun.Go).Create("transactions", "Three Raft groups, and the product's transactions over them."),
        new TransactionsCommand(Splits.SplitRun.Go).Create("splits", "Two shards become four, by two of the product's drivers."),
        new TransactionsCommand(Snapshots.SnapshotRun.Go).Create("snapshots", "The product's snapshots of a prefix, during a split."),
        new TransactionsCommand(Backups.BackupRun.Go).Create("backups", "The product's backup writer, retention and choice of points."),
        new TransactionsCommand(GlobalGrains.GrainRun.Go).Create("grains", "The product's global grains, over a model of Orleans."),
        new TransactionsCommand(Streams.StreamRun.Go).Create("streams", "The product's streams, over a model of Orleans."),
        new TransactionsCommand(Deadlines.DeadlineRun.Go).Create("deadlines", "The product's deadlines, over a model of Orleans."),
        new TransactionsCommand(Availability.AvailabilityRun.Go).Create("availability", "The product's routers under gray failures."),
        new TransactionsCommand(Indexes.IndexRun.Go).Create("indexes", "The product's grain indexes, on its client and shards."),
        Trips.TripsCommand.Create(),
    };

    public static Option<ulong> SeedOption() => new("--seed") { Description = "Which run.", Required = true };
}
