using System.CommandLine;

namespace MultiDc.Simulation.Registers;

/// <summary><c>registers</c>: the commands for keyspaces that Paxos decides.</summary>
internal static class RegistersCommand
{
    public static Command Create() =>
        new("registers", "The product's proposers and acceptors of Paxos.") { Run(), Sweep(), Search(), Contend() };

    private static Command Run()
    {
        var seed = SimulationCommand.SeedOption();
        var verbose = new Option<bool>("--verbose") { Description = "Print everything that happens." };
        var command = new Command("run", "Run one seed.") { seed, verbose };
        command.SetAction(parsed =>
        {
            var result = RegisterRun.Go(parsed.GetValue(seed), parsed.GetValue(verbose) ? Console.Out : null);
            Console.WriteLine(result.Violation is null ? "no violation" : result.DescribeViolation());
            return result.Violation is null ? SimulationCommand.Clean : SimulationCommand.FoundViolations;
        });
        return command;
    }

    private static Command Sweep()
    {
        var first = new Option<ulong>("--first") { Description = "The first seed.", DefaultValueFactory = static _ => 1 };
        var seeds = new Option<int>("--seeds") { Description = "How many.", DefaultValueFactory = static _ => 1000 };
        var failures = new Option<int>("--failures") { Description = "End after so many failures.", DefaultValueFactory = static _ => 10 };
        var command = new Command("sweep", "Run many seeds.") { first, seeds, failures };
        command.SetAction(parsed =>
        {
            var sweep = RegisterSweep.Go(parsed.GetValue(first), parsed.GetValue(seeds), parsed.GetValue(failures));
            Console.WriteLine(sweep);
            return sweep.Failures.Count == 0 ? SimulationCommand.Clean : SimulationCommand.FoundViolations;
        });
        return command;
    }

    private static Command Search()
    {
        var command = new Command("search", "Go through all orders of messages, for a few proposers.");
        command.SetAction(static _ =>
        {
            try
            {
                foreach (var (name, roles) in OrderSearch.Casts)
                {
                    Console.WriteLine($"{OrderSearch.Go(roles),10} states: {name}");
                }

                return SimulationCommand.Clean;
            }
            catch (SafetyViolationException violation)
            {
                Console.WriteLine($"VIOLATION: {violation.Message}");
                return SimulationCommand.FoundViolations;
            }
        });
        return command;
    }

    private static Command Contend()
    {
        var roundTrips = new Option<double[]>("--round-trips")
        {
            Description = "In ms: dc1-dc2, dc1-dc3, dc2-dc3.", Arity = new(3, 3), AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = static _ => [10, 25, 40],
        };
        var skew = new Option<int>("--skew") { Description = "By how many ms the clocks may differ." };
        var think = new Option<int>("--think") { Description = "How many ms a client waits before each addition, on average." };
        var command = new Command("contend", "Three datacenters raise one counter for five simulated minutes.") { roundTrips, skew, think };
        command.SetAction(parsed =>
        {
            var shares = Contention.Go(
                1, parsed.GetValue(roundTrips)!, TimeSpan.FromMilliseconds(parsed.GetValue(skew)), TimeSpan.FromMinutes(5),
                TimeSpan.FromMilliseconds(parsed.GetValue(think)));
            foreach (var (i, share) in shares.Index())
            {
                Console.WriteLine(
                    $"dc{i + 1}: {share.Applied} applied ({100.0 * share.Applied / shares.Sum(static one => one.Applied):0} %), "
                    + $"{share.Failed} failed, median {share.MedianWait.TotalMilliseconds:0} ms, "
                    + $"longest {share.LongestWait.TotalMilliseconds:0} ms");
            }
        });
        return command;
    }
}
