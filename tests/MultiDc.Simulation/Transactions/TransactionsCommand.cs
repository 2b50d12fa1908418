using System.CommandLine;

namespace MultiDc.Simulation.Transactions;

/// <summary>The <c>run</c> and <c>sweep</c> commands of a world, such as <c>transactions</c> or <c>availability</c>.</summary>
internal sealed class TransactionsCommand(Func<ulong, TextWriter?, TransactionRunResult> run)
{
    public Command Create(string name, string description) => new(name, description) { Run(), Sweep() };

    private Command Run()
    {
        var seed = SimulationCommand.SeedOption();
        var verbose = new Option<bool>("--verbose") { Description = "Print everything that happens." };
        var command = new Command("run", "Run one seed.") { seed, verbose };
        command.SetAction(parsed =>
        {
            var result = run(parsed.GetValue(seed), parsed.GetValue(verbose) ? Console.Out : null);
            Console.WriteLine(result.Violation is null ? $"no violation, digest {result.Digest:x16}" : result.DescribeViolation());
            return result.Violation is null ? SimulationCommand.Clean : SimulationCommand.FoundViolations;
        });
        return command;
    }

    private Command Sweep()
    {
        var first = new Option<ulong>("--first") { Description = "The first seed.", DefaultValueFactory = static _ => 1 };
        var seeds = new Option<int>("--seeds") { Description = "How many.", DefaultValueFactory = static _ => 1000 };
        var failures = new Option<int>("--failures") { Description = "End after so many failures.", DefaultValueFactory = static _ => 10 };
        var command = new Command("sweep", "Run many seeds.") { first, seeds, failures };
        command.SetAction(parsed =>
        {
            var sweep = TransactionSweep.Go(run, parsed.GetValue(first), parsed.GetValue(seeds), parsed.GetValue(failures));
            Console.WriteLine(sweep);
            return sweep.HasPassed ? SimulationCommand.Clean : SimulationCommand.FoundViolations;
        });
        return command;
    }
}
