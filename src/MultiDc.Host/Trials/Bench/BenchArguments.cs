using System.CommandLine;
using MultiDc.CommandLine;
using static MultiDc.CommandLine.NumberOption;

namespace MultiDc.Trials.Bench;

/// <summary>The options of a benchmark, whatever system it measures.</summary>
internal sealed class BenchArguments
{
    private readonly Argument<string> workload = new("WORKLOAD")
    {
        Description = """
            The workload to run:
            put: puts
            get: linearizable gets
            ycsb-a: 50 % gets, 50 % puts
            ycsb-b: 95 % gets, 5 % puts
            ycsb-c: gets
            ycsb-e: 95 % scans of up to 100 keys, 5 % inserts
            ycsb-f: 50 % gets, 50 % gets followed by a put
            transfer: transactions that read two accounts and write both
            ping: calls to a silo that does nothing, as an upper limit
            """,
    };

    private readonly Option<int> clients = Number(
        "--clients",
        "The number of logical clients. Each has one operation in progress. They share this process and its connections.",
        64,
        1,
        100_000,
        "count");

    private readonly Option<double?> rate = new("--rate")
    {
        Description = "Start this many operations per second, even if earlier ones have not finished (open loop). Latency is measured from "
            + "the scheduled start. Default: each client starts an operation when its previous one finishes (closed loop).",
        HelpName = "count",
    };

    private readonly Option<int> keys = Number("--keys",
        "The number of keys. They are written before the measurement.", 10_000, 1, 20_000_000, "count");
    private readonly Option<int> valueBytes = Number("--value-bytes",
        "The size of each value, in bytes.", 256, 0, KeyLimits.MaxValueBytes, "count");

    private readonly Option<string?> distribution = new("--distribution")
    {
        Description = "How keys are chosen. zipfian is YCSB's scrambled distribution with theta 0.99. Default: zipfian for ycsb, otherwise "
            + "uniform.",
        HelpName = "uniform|zipfian",
    };

    private readonly Option<double> warmUp = DurationOption.Create(
        "--warm-up", "How long the workload runs before the measurement.", TimeUnit.Seconds, 5.0, 0, 3600);
    private readonly Option<double> seconds = DurationOption.Create(
        "--seconds", "The duration of the measurement.", TimeUnit.Seconds, 20, 0.1, 86_400);
    private readonly Option<ulong> seed = Number("--seed", "The seed for the random number generator.", 1UL, "number");

    private readonly Option<bool> noLoad = new("--no-load")
    {
        Description = "Skip writing the keys, and use those from an earlier run. Reading a missing key counts as a failure.",
    };

    public BenchArguments()
    {
        workload.Validators.Add(static result =>
        {
            var name = result.Tokens is [var token] ? token.Value : "";
            if (Workload.NotYet.TryGetValue(name, out var reason))
            {
                result.AddError(reason);
            }
            else if (!Workload.All.Any(each => each.Name == name))
            {
                result.AddError($"there is no workload '{name}'; there are {string.Join(", ", Workload.All.Select(static each => each.Name))}");
            }
        });
        distribution.AcceptOnlyFromAmong("uniform", "zipfian");
        rate.RequireRange(0.1, 10_000_000);
    }

    public void AddTo(Command command)
    {
        command.Add(workload);
        foreach (var option in new Option[] { clients, rate, keys, valueBytes, distribution, warmUp, seconds, seed, noLoad })
        {
            command.Add(option);
        }
    }

    public BenchOptions Of(ParseResult parsed, TimeSpan timeout)
    {
        var chosen = Workload.All.First(each => each.Name == parsed.GetRequiredValue(workload));
        return new()
        {
            Workload = chosen,
            Distribution = parsed.GetValue(distribution) switch { "uniform" => KeyDistribution.Uniform, "zipfian" => KeyDistribution.Zipfian, _ => chosen.UsualDistribution },
            Clients = parsed.GetValue(clients),
            Rate = parsed.GetValue(rate),
            Keys = parsed.GetValue(keys),
            ValueBytes = parsed.GetValue(valueBytes),
            WarmUp = TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
            Duration = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
            Timeout = timeout,
            Seed = parsed.GetValue(seed),
            Load = !parsed.GetValue(noLoad),
        };
    }
}
