using System.CommandLine;
using System.Text.RegularExpressions;
using MultiDc.CommandLine;
using MultiDc.Comparison.Streams;

namespace MultiDc.Comparison.Commands;

/// <summary><c>streams --system NAME:PIDS:CONNECTION</c>: the same application on several stream providers.</summary>
internal sealed partial class StreamsCommand
{
    private const int FirstPort = 11700;

    private readonly Option<string[]> systems = new("--system")
    {
        Description = "A provider, the processes of its store, and its connection string; repeatable.",
        HelpName = "name:pid,pid:connection",
        Required = true,
    };

    private readonly Option<string[]> workloads = new("--workload") { Description = "Repeatable.", Required = true };
    private readonly Option<int> silos = Number("--silos", "Silos of each system's application.", 1);
    private readonly Option<int> producers = Number("--producers", "Concurrent producers.", 256);
    private readonly Option<int> rounds = Number("--rounds", "Measured turns of each workload on each system.", 3);
    private readonly Option<double> seconds = Number("--seconds", "The length of a turn.", 2.5);
    private readonly Option<double> warmUp = Number("--warm-up", "Seconds of load on MultiDc before the warm-up round. 0: neither.", 20.0);
    private readonly Option<double> timeout = Number("--timeout", "Seconds without a delivery until events count as missing.", 15.0);

    public static Command Create() => new StreamsCommand().Build();

    private static Option<T> Number<T>(string name, string description, T byDefault) =>
        new(name) { Description = description, DefaultValueFactory = _ => byDefault };

    [GeneratedRegex("^(?<name>[^:]+):(?<pids>[0-9]{1,9}(,[0-9]{1,9})*):(?<connection>.+)$")]
    private static partial Regex SystemForm();

    private Command Build()
    {
        systems.Validators.Add(static result =>
        {
            if (!result.Tokens.All(static token => StreamProviders.Names.Contains(SystemForm().Match(token.Value).Groups["name"].Value)))
            {
                result.AddError($"--system needs name:pid,pid:connection. The names are {string.Join(", ", StreamProviders.Names)}");
            }
        });
        workloads.AcceptOnlyFromAmong([.. StreamWorkload.All.Select(static workload => workload.Name)]);
        silos.RequireRange(1, 3);
        producers.RequireRange(1, 1024);
        rounds.RequireRange(1, 1000);
        seconds.RequireRange(0.1, 3600);
        warmUp.RequireRange(0.0, 3600);
        timeout.RequireRange(0.1, 3600);
        var command = new Command("streams", "Measures stream providers alternately. infra/bench/streams.sh runs it.")
        {
            systems, workloads, silos, producers, rounds, seconds, warmUp, timeout,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken stop)
    {
        var error = parsed.InvocationConfiguration.Error;
        var run = new StreamRounds(error, TimeProvider.System)
        {
            Workloads = [.. StreamWorkload.All.Where(workload => parsed.GetRequiredValue(workloads).Contains(workload.Name))],
            Producers = parsed.GetValue(producers),
            Rounds = parsed.GetValue(rounds),
            Duration = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
            WarmUp = TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
            Timeout = TimeSpan.FromSeconds(parsed.GetValue(timeout)),
        };
        var applications = new List<StreamApplication>();
        try
        {
            await error.WriteLineAsync($"starting the applications in process {Environment.ProcessId}");
            var port = FirstPort;
            foreach (var parts in parsed.GetRequiredValue(systems).Select(static system => SystemForm().Match(system).Groups))
            {
                var application = new StreamApplication(parts["name"].Value, [.. parts["pids"].Value.Split(',').Select(int.Parse)]);
                applications.Add(application);
                var connection = parts["connection"].Value;
                for (var silo = 0; silo < parsed.GetValue(silos); silo++)
                {
                    await application.AddSiloAsync(port++, host => StreamProviders.Add(host, application.Name, connection), stop);
                }
            }

            StreamTable.Write(parsed.InvocationConfiguration.Output, await run.RunAsync(applications, stop));
        }
        finally
        {
            await Task.WhenAll(applications.Select(static application => application.DisposeAsync().AsTask()));
        }

        if (run.Missing > 0)
        {
            await error.WriteLineAsync($"streams: {run.Missing} acknowledged events did not reach their handlers");
            return (int)ExitCode.Unavailable;
        }

        return (int)ExitCode.Done;
    }
}
