using System.CommandLine;
using System.CommandLine.Parsing;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc balance [on|off]</c></summary>
internal static class BalanceCommand
{
    private const int MostMovesAtOnce = 64;

    public static Command Create(Surroundings surroundings)
    {
        var datacenters = DatacentersArgument();
        var command = new Command(
            "balance",
            "Show how replicas are distributed across silos, which ones are moving, and what blocks a move.")
        {
            datacenters,
            SwitchCommand(
                surroundings,
                isOn: true,
                "Turn on automatic balancing. Replicas are spread evenly across a datacenter's silos, now and whenever a silo is added."),
            SwitchCommand(
                surroundings,
                isOn: false,
                "Turn off automatic balancing. Replicas still move off silos that you drain with 'multidc silo drain'."),
        };
        return command.Connected(surroundings, parsed =>
        {
            var named = DatacentersOf(parsed.GetValue(datacenters));
            return async (work, cancellationToken) =>
            {
                var reports = await AskAllAsync(work, named, OperatorRequest.GetBalance, cancellationToken).ConfigureAwait(false);
                work.Results.Balance(reports);
                return ExitCodeOf(reports.Select(static one => one.Reply.Failure));
            };
        });
    }

    private static Command SwitchCommand(Surroundings surroundings, bool isOn, string description)
    {
        var datacenters = DatacentersArgument();
        var atOnce = new Option<int?>("--at-once")
        {
            Description = "The maximum number of replicas that move at the same time in the datacenter. Default: unchanged (initially 4).",
            HelpName = "count",
        };
        atOnce.RequireRange(1, MostMovesAtOnce);
        var rate = new Option<long?>("--rate")
        {
            Description = "The maximum number of bytes per second that each silo in the datacenter sends when copying replicas, such as "
                + "32MB. The limit also applies to copies in progress. Use 0 for the limit in the silos' configuration. Default: "
                + "unchanged.",
            HelpName = "bytes",
            CustomParser = static result =>
            {
                if (ByteCount.TryParse(result.Tokens[0].Value, out var bytes))
                {
                    return bytes;
                }

                result.AddError($"--rate: '{result.Tokens[0].Value}' is not a number of bytes, as in 32MB");
                return null;
            },
        };
        var command = new Command(isOn ? "on" : "off", description) { datacenters, atOnce, rate };
        command.Validators.Add(RefuseWhatStandsBefore);
        return command.Connected(surroundings, parsed =>
        {
            var named = DatacentersOf(parsed.GetValue(datacenters));
            var change = new BalanceChange(isOn, parsed.GetValue(atOnce)) { BytesPerSecond = parsed.GetValue(rate) };
            return async (work, cancellationToken) =>
            {
                var replies = await AskAllAsync(
                    work,
                    named,
                    datacenter => OperatorRequest.Change(datacenter, grain => grain.AlterBalanceAsync(datacenter, change)),
                    cancellationToken).ConfigureAwait(false);
                foreach (var (datacenter, reply) in replies)
                {
                    work.Results.BalanceChanged(datacenter, isOn, reply);
                }

                return ExitCodeOf(replies.Select(static one => one.Reply.Failure));
            };
        });
    }

    // The parser would take it for the command above, and this one would change every datacenter, or another system.
    private static void RefuseWhatStandsBefore(CommandResult result)
    {
        foreach (var token in (result.Parent as CommandResult)?.Children.Where(one => one != result).SelectMany(static one => one switch
        {
            OptionResult { Implicit: false, Option.Recursive: false, IdentifierToken: { } option } => [option],
            ArgumentResult argument => argument.Tokens,
            _ => Enumerable.Empty<Token>(),
        }) ?? [])
        {
            result.AddError($"'{token.Value}' must come after '{result.Command.Name}'");
        }
    }

    public static Argument<string[]> DatacentersArgument() => new("DATACENTER")
    {
        Description = "The datacenters. Default: all.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public static DatacenterId[] DatacentersOf(string[]? names) =>
        names?.FirstOrDefault(static name => !Names.IsDatacenter(name)) is { } wrong
            ? throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(wrong)} is not a valid datacenter name, as in east")
            : [.. (names ?? []).Distinct().Select(static name => new DatacenterId(name))];

    public static async Task<(DatacenterId Datacenter, TReply Reply)[]> AskAllAsync<TReply>(
        ClientWork work, DatacenterId[] named, Func<DatacenterId, OperatorRequest<TReply>> request, CancellationToken cancellationToken)
        where TReply : class
    {
        var datacenters = named.Length > 0 ? named : [.. (work.Links?.Datacenters ?? []).Order()];
        return await Task.WhenAll(datacenters.Select(async datacenter =>
            (datacenter, await (request(datacenter) with { IsForwarded = true }).SendAsync(work, cancellationToken).ConfigureAwait(false))))
            .ConfigureAwait(false);
    }

    // What may have happened says more than what has not.
    public static ExitCode ExitCodeOf(IEnumerable<WriteResult?> failures) =>
        failures.OfType<WriteResult>().OrderBy(static failure => failure is Unknown ? 0 : 1).FirstOrDefault() is { } failure
            ? CommandOutcomes.ExitCodeOf(failure)
            : ExitCode.Done;
}
