using System.CommandLine;

namespace MultiDc.Simulation;

/// <summary><c>sweep</c>: many seeds, some at a time.</summary>
internal static class SweepCommand
{
    public static Command Create()
    {
        var seeds = new Option<int>("--seeds") { Description = "How many.", DefaultValueFactory = static _ => 200 };
        var first = new Option<ulong>("--first") { Description = "The first of them.", DefaultValueFactory = static _ => 1 };
        var step = new Option<ulong>("--step") { Description = "The difference between two seeds.", DefaultValueFactory = static _ => 1 };
        var minutes = new Option<double>("--minutes") { Description = "End after so many minutes of real time, whatever was reached; 0: never.", DefaultValueFactory = static _ => 0 };
        var jobs = new Option<int>("--jobs") { Description = "How many at a time.", DefaultValueFactory = static _ => 1 };
        var again = new Option<int>("--again-one-in") { Description = "Run one seed in so many twice: its digest must be the same. 0: none.", DefaultValueFactory = static _ => 100 };
        var failures = new Option<int>("--failures") { Description = "End after so many failures; 0: go on.", DefaultValueFactory = static _ => 0 };
        var output = new Option<DirectoryInfo?>("--out") { Description = "Where the conversations of failed runs go. Default: simulation-failures in the current folder." };
        var digests = new Option<FileInfo?>("--digests") { Description = "Where to write the digest of each seed, to see that a change of the code changes no run." };
        var command = new Command("sweep", "Run many seeds.") { seeds, first, step, minutes, jobs, again, failures, output, digests };
        command.SetAction(parsed =>
        {
            var sweep = new Sweep(new()
            {
                First = parsed.GetValue(first),
                Step = parsed.GetValue(step),
                Seeds = parsed.GetValue(seeds),
                Limit = parsed.GetValue(minutes) is > 0 and var m ? TimeSpan.FromMinutes(m) : null,
                Jobs = parsed.GetValue(jobs),
                AgainOneIn = parsed.GetValue(again),
                MostFailures = parsed.GetValue(failures),
                Failures = parsed.GetValue(output)?.FullName ?? Path.GetFullPath("simulation-failures"),
            });
            var report = sweep.Go(Console.Out);
            report.Print(Console.Out);
            if (parsed.GetValue(digests) is { } file)
            {
                File.WriteAllLines(file.FullName, report.Digests.Select(static one => $"{one.Key} {one.Value:x16}"));
            }

            return report.IsClean ? SimulationCommand.Clean : SimulationCommand.FoundViolations;
        });
        return command;
    }
}
