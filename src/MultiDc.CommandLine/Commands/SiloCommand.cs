using System.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc silo list|drain|remove|forget</c></summary>
internal static class SiloCommand
{
    public static Command Create(Surroundings surroundings) => new("silo", "List silos, and take them away.")
    {
        SiloListCommand.Create(surroundings),
        DrainCommand(surroundings),
        RemoveCommand(surroundings),
        ForgetCommand(surroundings),
    };

    private static Command DrainCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var cancel = new Option<bool>("--cancel") { Description = "End that: the silo keeps the replicas that it still has." };
        var command = new Command(
            "drain",
            "Move all replicas of a silo to the other silos of its datacenter, so that you can stop it for good. 'multidc balance' shows "
            + "how far they are. Keep the silo running until it has none. Then remove it, with 'multidc silo remove'. The command "
            + "changes nothing if there are too few other silos.")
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
                return reply.Failure is { } failure ? Outcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command RemoveCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var command = new Command(
            "remove",
            "Take a silo that was drained off the list of 'multidc balance', for good. It never gets replicas again, so stop it. The "
            + "command changes nothing if the silo still has replicas.")
        { silo };
        return command.Connected(surroundings, parsed =>
        {
            var name = SiloName.Parse(parsed.GetRequiredValue(silo));
            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest.Remove(name).SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.SiloRemoved(name, new(reply.Failure, reply is { Failure: null, WasForgotten: false }));
                return reply.Failure is { } failure ? Outcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command ForgetCommand(Surroundings surroundings)
    {
        var silo = SiloName.Argument("The silo");
        var lost = new Option<bool>("--lost") { Description = "Confirm that the silo is dead and never comes back. Required." };
        var command = new Command(
            "forget",
            "Forget a silo that is dead and never comes back, so that other silos of its datacenter take its replicas over. If its store "
            + "returns, the other replicas refuse it. The command changes nothing if there are too few other silos.")
        { silo, lost };
        return command.Connected(surroundings, parsed =>
        {
            var name = SiloName.Parse(parsed.GetRequiredValue(silo));
            if (!parsed.GetValue(lost))
            {
                throw new CommandException(
                    ExitCode.WrongUsage,
                    $"this forgets silo {name} for good: other silos take its replicas over, and its store is refused if it returns. "
                    + "Give --lost if the silo never comes back. If it has only lost its disk, start it with an empty folder, under its "
                    + "old name");
            }

            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest.Forget(name).SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.SiloForgotten(name.ToString(), reply);
                return reply.Failure is { } failure ? Outcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }
}
