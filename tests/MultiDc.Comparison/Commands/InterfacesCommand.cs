using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Comparison.Interfaces;

namespace MultiDc.Comparison.Commands;

/// <summary><c>interfaces NAME... --address NAME=VALUE</c>: each interface of MultiDc beside its peers.</summary>
internal sealed class InterfacesCommand
{
    private static readonly Dictionary<string, Func<Stage, Task<List<Load>>>> Interfaces = new()
    {
        ["client"] = ValueInterfaces.PrepareClientAsync,
        ["calls"] = CallInterface.PrepareAsync,
        ["state"] = StateInterface.PrepareAsync,
        ["updates"] = StateInterface.PrepareUpdatesAsync,
        ["streams"] = StreamInterface.PrepareAsync,
        ["reminders"] = ReminderInterface.PrepareAsync,
        ["queries"] = QueryInterface.PrepareAsync,
        ["cache"] = ValueInterfaces.PrepareCacheAsync,
        ["locks"] = LockInterface.PrepareAsync,
        ["consul"] = ValueInterfaces.PrepareConsulAsync,
        ["command-line"] = ValueInterfaces.PrepareCommandLineAsync,
    };

    private readonly Argument<string[]> names = new("interface") { Description = "What is measured.", Arity = ArgumentArity.OneOrMore };
    private readonly Option<string[]> addresses = new("--address") { Description = "Of a server; repeatable.", HelpName = "name=value" };
    private readonly Option<int> rounds = new("--rounds") { Description = "Measured turns of each load.", Required = true };
    private readonly Option<double> seconds = new("--seconds") { Description = "The length of a turn.", Required = true };
    private readonly Option<double> warmUp = new("--warm-up") { Description = "Seconds of each load before its turns.", Required = true };

    public static Command Create() => new InterfacesCommand().Build();

    private Command Build()
    {
        names.AcceptOnlyFromAmong([.. Interfaces.Keys]);
        addresses.Validators.Add(static result =>
        {
            if (!result.Tokens.All(static token => token.Value.Contains('=')))
            {
                result.AddError("--address needs name=value");
            }
        });
        rounds.RequireRange(1, 1000);
        seconds.RequireRange(0.01, 3600);
        warmUp.RequireRange(0.0, 3600);
        var command = new Command("interfaces", "Measures interfaces beside their peers. infra/bench/interfaces.sh runs it.")
        {
            names, addresses, rounds, seconds, warmUp,
        };
        command.SetAction(async (parsed, stop) =>
        {
            try
            {
                InterfaceTable.Write(parsed.InvocationConfiguration.Output, await MeasureAsync(parsed).WaitAsync(stop));
                return (int)ExitCode.Done;
            }
            catch (CommandException failure)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"interfaces: {failure.Message}");
                return (int)failure.ExitCode;
            }
        });
        return command;
    }

    private async Task<List<MeasuredRate>> MeasureAsync(ParseResult parsed)
    {
        var progress = parsed.InvocationConfiguration.Error;
        var known = (parsed.GetValue(addresses) ?? []).Select(static address => address.Split('=', 2))
            .ToDictionary(static parts => parts[0], static parts => parts[1]);
        var run = new InterfaceRounds(
            parsed.GetValue(rounds), TimeSpan.FromSeconds(parsed.GetValue(seconds)), TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
            progress);
        PoolThreads.LeaveRoom();
        List<MeasuredRate> rates = [];
        foreach (var name in parsed.GetRequiredValue(names).Distinct())
        {
            await progress.WriteLineAsync($"preparing {name} in process {Environment.ProcessId}");
            await using var stage = new Stage(name, known);
            rates.AddRange(await run.RunAsync(await Interfaces[name](stage)));
        }

        return rates;
    }
}
