using System.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc replica move</c></summary>
internal static class ReplicaCommand
{
    public static Command Create(Surroundings surroundings) => new("replica", "Move individual replicas.") { MoveCommand(surroundings) };

    private static Command MoveCommand(Surroundings surroundings)
    {
        var replica = new Argument<string>("REPLICA") { Description = "The replica as 'multidc status' shows it, such as orders/3@east." };
        var silo = SiloName.Argument("The target silo, in the same datacenter");
        var command = new Command(
            "move",
            "Move a replica to another silo in the same datacenter. The replica keeps its address, so clients need no changes. Follow the "
            + "progress with 'multidc balance'. If automatic balancing is on, replicas may move again later until they are spread evenly.")
        { replica, silo };
        return command.Connected(surroundings, parsed =>
        {
            var text = parsed.GetRequiredValue(replica);
            if (!ReplicaAddress.TryParse(text, out var seat))
            {
                throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(text)} is not a valid replica name, as in orders/3@east");
            }

            var target = SiloName.Parse(parsed.GetRequiredValue(silo));
            if (target.Datacenter != seat.Datacenter)
            {
                throw new CommandException(
                    ExitCode.WrongUsage,
                    $"replica {seat} belongs to datacenter {seat.Datacenter}, and silo {target} to {target.Datacenter}: a replica moves "
                    + "only within its datacenter");
            }

            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest
                    .Change(seat.Datacenter, grain => grain.MoveReplicaAsync(seat.ToString(), target.Name))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.ReplicaMoved(seat, target, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }
}
