using System.CommandLine;
using MultiDc.CommandLine;

namespace MultiDc.Trials.Drills;

/// <summary>A drill with its command.</summary>
/// <typeparam name="TOptions">The options of its command line.</typeparam>
/// <param name="name">The name of the command.</param>
/// <param name="description">The description of the command.</param>
/// <param name="up">The arguments of <c>local.sh</c> that start the datacenters for it.</param>
internal abstract class Drill<TOptions>(string name, string description, string up = "up")
{
    private readonly Option<bool> json = new("--json") { Description = "Print the report as one JSON object." };

    /// <summary>For drills that can wait for successes instead of for a time. They list it in their <see cref="Options"/>.</summary>
    protected Option<bool> Brief { get; } = new("--brief")
    {
        Description = "Shorten the load before and after a fault by continuing as soon as enough operations have succeeded. Intended for "
            + "tests: the reported times are not representative.",
    };

    /// <summary>The drill's own options, in the order of the help.</summary>
    protected abstract IEnumerable<Option> Options { get; }

    /// <param name="surroundings">The process.</param>
    /// <param name="script">The option that all drills share: the script that has started the datacenters, and can break them.</param>
    public virtual Command Create(Surroundings surroundings, Option<FileInfo> script)
    {
        var command = new Command(name, $"{description} Before the drill, start the datacenters with infra/local/local.sh {up}.");
        foreach (var option in Options.Prepend(script).Append(json))
        {
            command.Add(option);
        }

        command.SetAction(async (parsed, stop) =>
        {
            var isJson = parsed.GetValue(json);
            Action<string> say = (isJson ? surroundings.Error : surroundings.Out).WriteLine;
            var system = new LocalSystem(parsed.GetRequiredValue(script).FullName);
            var isBrief = Options.Contains(Brief) && parsed.GetValue(Brief);
            var report = await RunAsync(system, Read(parsed), isBrief, say, stop);
            if (isJson)
            {
                report.WriteJson(surroundings.Out);
            }
            else
            {
                report.Write(surroundings.Out);
            }

            return (int)(report.IsKept ? ExitCode.Done : ExitCode.Violation);
        });
        return command;
    }

    protected abstract TOptions Read(ParseResult parsed);

    /// <exception cref="DrillFailedException">The drill could not continue, so there is no verdict.</exception>
    protected abstract Task<DrillReport> PlayAsync(TOptions options, DrillStage stage);

    /// <summary>Divides a whole number into nearly equal shares, and returns one of them.</summary>
    protected static int ShareOf(int whole, int number, int count) => (whole / count) + (number < whole % count ? 1 : 0);

    private async Task<DrillReport> RunAsync(LocalSystem system, TOptions options, bool isBrief, Action<string> say, CancellationToken stop)
    {
        try
        {
            using var stage = new DrillStage(system, say, TimeProvider.System, stop) { IsBrief = isBrief };
            await system.LookAsync(stop);
            return await PlayAsync(options, stage);
        }
        catch (DrillFailedException exception)
        {
            throw new CommandException(ExitCode.Unavailable, $"no verdict: {exception.Message}");
        }
    }
}
