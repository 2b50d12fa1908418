using System.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc silo list|drain|remove|forget</c></summary>
internal static class SiloCommand
{
    public static Command Create(Surroundings surroundings) => new("silo", "List, drain and remove silos.")
    {
        SiloListCommand.Create(surroundings),
        DrainCommand(surroundings),
        RemoveCommand(surroundings),
        ForgetCommand(surroundings),
    };

    private static Command DrainCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var cancel = new Option<bool>("--cancel") { Description = "Cancel the drain. The silo keeps its remaining replicas." };
        var command = new Command(
            "drain",
            "Move all replicas off a silo so that you can decommission it. They move to the other silos in its datacenter. Keep the silo "
            + "running until 'multidc balance' shows that it has no replicas, and then run 'multidc silo remove'. Nothing changes if there "
            + "are too few other silos.")
        { silo, cancel };
        return command.Connected(surroundings, parsed =>
        {
            var name = SiloName.Parse(parsed.GetRequiredValue(silo));
            var isLeaving = !parsed.GetValue(cancel);
            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest
                    .Change(name.Datacenter, grain => grain.DrainSiloAsync(name.Datacenter, name.Name, isLeaving))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.SiloDrained(name, isLeaving, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command RemoveCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var command = new Command(
            "remove",
            "Permanently remove a drained silo. It no longer appears in 'multidc balance' and never receives replicas again, so you should "
            + "stop it. Nothing changes if the silo still has replicas.")
        { silo };
        return command.Connected(surroundings, parsed =>
        {
            var name = SiloName.Parse(parsed.GetRequiredValue(silo));
            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest.Remove(name).SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.SiloRemoved(name, new(reply.Failure, reply is { Failure: null, WasForgotten: false }));
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command ForgetCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var lost = new Option<bool>("--lost") { Description = "Confirm that the silo is permanently lost. Required." };
        var command = new Command(
            "forget",
            "Forget a permanently lost silo, so that other silos in its datacenter take over its replicas. If its store comes back, the "
            + "other replicas reject it. Nothing changes if there are too few other silos.")
        { silo, lost };
        return command.Connected(surroundings, parsed =>
        {
            var name = SiloName.Parse(parsed.GetRequiredValue(silo));
            if (!parsed.GetValue(lost))
            {
                throw new CommandException(
                    ExitCode.WrongUsage,
                    $"this forgets silo {name} permanently: other silos take its replicas over, and its store is refused if it returns. "
                    + "Give --lost if the silo never comes back. If it has only lost its disk, start it with an empty folder, under its "
                    + "old name");
            }

            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest.Forget(name).SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.SiloForgotten(name.ToString(), reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }
}
