using System.Collections.Immutable;
using System.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc keyspace rebuild</c></summary>
internal static class RebuildCommand
{
    private const string Advice = "The keyspace may be paused until a rebuild finishes. If 'multidc keyspace show' still reports one, "
        + "rerun the command";

    // A silo holds a question for a second, and --timeout may be shorter.
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(15);

    public static Command Create(Surroundings surroundings)
    {
        var name = new Argument<string>("NAME") { Description = "The register keyspace to rebuild." };
        var datacenters = new Option<string?>("--datacenters")
        {
            Description = "The datacenters for the new acceptors. Default: the same datacenters as now.",
            HelpName = "dc,dc...",
        };
        var command = new Command(
            "rebuild",
            "Replace the acceptors of a register keyspace. Use this command after a disk was lost or a store was rolled back, or to move "
            + "to other datacenters. A majority of the current acceptors must be available. The keyspace is paused while its keys are "
            + "copied; if the rebuild fails at that stage, it stays paused until you run the command again.")
        { name, datacenters };
        return command.Connected(surroundings, parsed =>
        {
            var names = parsed.GetValue(datacenters)?.Split(',', StringSplitOptions.TrimEntries) ?? [];
            if (names.FirstOrDefault(static one => !Names.IsDatacenter(one)) is { } wrong)
            {
                throw new CommandException(ExitCode.WrongUsage, $"--datacenters: {Shown.Quoted(wrong)} is not the name of a datacenter");
            }

            return async (work, cancellationToken) =>
            {
                var keyspace = parsed.GetRequiredValue(name);
                var reply = await RebuildAsync(
                    surroundings, work, keyspace, [.. names.Select(static one => new DatacenterId(one))], cancellationToken)
                    .ConfigureAwait(false);
                work.Results.KeyspaceRebuilt(keyspace, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static async Task<OperatorReply> RebuildAsync(
        Surroundings surroundings, ClientWork work, string keyspace, ImmutableArray<DatacenterId> datacenters,
        CancellationToken cancellationToken)
    {
        var begun = await Request(work.Links!.Local, grain => grain.BeginRebuildAsync(keyspace, datacenters))
            .SendAsync(work, cancellationToken).ConfigureAwait(false);
        if (begun.Failure is not null)
        {
            return new(begun.Failure, false);
        }

        Tell($"Datacenter {begun.Datacenter} starts the new acceptors. The rebuild continues if you end this command");
        var poll = Request(begun.Datacenter, grain => grain.GetRebuildAsync(keyspace, begun.Generation)) with { IsRead = true };
        var report = begun;
        while (report is { Failure: null, Outcome: null })
        {
            var before = report.CopiedKeys;
            report = await poll.SendAsync(work.Links, PollTimeout, cancellationToken).ConfigureAwait(false);
            if (report is { Outcome: null, CopiedKeys: { } keys } && keys != before)
            {
                Tell($"The keyspace is paused: {Counted.Of(keys, "key")} copied");
            }
        }

        var why = (report.Failure as Rejected)?.Detail.TrimEnd('.');
        return report.Outcome ?? new(new Unknown($"the progress of the rebuild is unknown: {why}. {Advice}"), false);

        void Tell(string progress)
        {
            if (surroundings.ErrorIsTerminal)
            {
                surroundings.Error.WriteLine(progress);
            }
        }
    }

    private static GrainRequest<IRebuildGrain, RebuildReport> Request(
        DatacenterId datacenter, Func<IRebuildGrain, Task<RebuildReport>> ask) =>
        new(datacenter, ask, static report => report.Failure, static failure => new(failure)) { Advice = Advice };
}
