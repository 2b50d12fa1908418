using System.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Ring;
using MultiDc.Routing;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc datacenter add|replace|remove|list</c></summary>
internal static class DatacenterCommand
{
    public static Command Create(Surroundings surroundings) => new("datacenter", "Add, replace, remove and list datacenters.")
    {
        AddCommand(surroundings),
        ReplaceCommand(surroundings),
        RemoveCommand(surroundings),
        ListCommand(surroundings),
    };

    private static Command AddCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        var clusterId = new Option<string?>("--orleans-cluster-id")
        {
            Description = "The Orleans ClusterId of the new datacenter. Default: the datacenter's name.",
            HelpName = "id",
        };
        var serviceId = new Option<string?>("--orleans-service-id")
        {
            Description = "The Orleans ServiceId of the new datacenter. Default: the name of the system.",
            HelpName = "id",
        };
        var connecting = new ConnectOptions(
            surroundings,
            "The gateways of the new datacenter, as a comma-separated list of host:port. A value that includes a datacenter name, such as "
            + "dc1=host:port, instead specifies where to send the request. By default, the request goes to "
            + "dc1=" + ConnectOptions.DefaultGateway);
        var command = new Command(
            "add",
            "Add a datacenter to a running system. Start its silos first, with all datacenters listed in their configuration. Afterwards, "
            + "use 'multidc keyspace alter' to place replicas there. Nothing changes if a prerequisite is not met.")
        { name, clusterId, serviceId };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var datacenter = NameOf(parsed.GetRequiredValue(name));
            string[] gateways = [.. connecting.OthersOf(parsed).SelectMany(static text => text.Split(','))];
            if (gateways.Length == 0)
            {
                throw new CommandException(ExitCode.WrongUsage, "--gateway is missing: name a gateway of the new datacenter, as host:port");
            }

            if (gateways.FirstOrDefault(static gateway => !TopologyValidation.TryParseGateway(gateway, out _, out _)) is { } wrong)
            {
                throw new CommandException(ExitCode.WrongUsage, $"--gateway {Shown.Quoted(wrong)} is not of the form host:port");
            }

            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest
                    .Change(OtherThan(datacenter, work), grain => grain.AddDatacenterAsync(
                        datacenter.Value, [.. gateways], parsed.GetValue(clusterId), parsed.GetValue(serviceId)))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.DatacenterAdded(datacenter, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command ReplaceCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        var successor = new Argument<string>("SUCCESSOR") { Description = "The datacenter that receives the replicas." };
        var command = new Command(
            "replace",
            "Move all replicas from one datacenter to another while clients keep reading and writing. Add the new datacenter first with "
            + "'multidc datacenter add', and follow the progress with 'multidc keyspace list'. Nothing changes if a prerequisite is not "
            + "met.")
        { name, successor };
        return command.Connected(surroundings, parsed =>
        {
            var (datacenter, next) = (NameOf(parsed.GetRequiredValue(name)), NameOf(parsed.GetRequiredValue(successor)));
            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest
                    .Change(OtherThan(datacenter, work), grain => grain.ReplaceDatacenterAsync(datacenter.Value, next.Value))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.DatacenterReplaced(datacenter, next, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command RemoveCommand(Surroundings surroundings)
    {
        var name = NameArgument();
        var command = new Command(
            "remove",
            "Remove a datacenter from the system. The command changes nothing if a keyspace still has replicas there, or if the datacenter "
            + "is in the configuration of the other silos.")
        { name };
        return command.Connected(surroundings, parsed =>
        {
            var datacenter = NameOf(parsed.GetRequiredValue(name));
            return async (work, cancellationToken) =>
            {
                var reply = await OperatorRequest
                    .Change(OtherThan(datacenter, work), grain => grain.RemoveDatacenterAsync(datacenter.Value))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.DatacenterRemoved(datacenter, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command ListCommand(Surroundings surroundings) =>
        new Command("list", "List all datacenters. Exits with code 5 if none responds.")
        .Connected(surroundings, _ => async (work, cancellationToken) =>
        {
            if (await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) is not { } ring)
            {
                throw new CommandException(ExitCode.Unavailable, "no datacenter returned the ring");
            }

            work.Results.Datacenters(Describe(ring, work));
            return ExitCode.Done;
        });

    private static IReadOnlyList<ListedDatacenter> Describe(RingSnapshot ring, ClientWork work) =>
    [
        .. (work.Links?.Datacenters ?? []).Concat(ring.Members.Select(static member => member.Datacenter))
            .Concat(ring.AddedDatacenters.Select(static added => added.Name)).Distinct().Order()
            .Select(datacenter => new ListedDatacenter(
                datacenter,
                work.Links is { } links && links.TryGetLink(datacenter, out var link) && link.IsUp,
                ring.Members.Count(member => member.Datacenter == datacenter),
                ring.Keyspaces.Count(keyspace => keyspace.Datacenters.Contains(datacenter)),
                ring.AddedDatacenters.FirstOrDefault(added => added.Name == datacenter))),
    ];

    // A datacenter can neither add nor remove itself.
    private static DatacenterId OtherThan(DatacenterId datacenter, ClientWork work) =>
        work.Links?.Datacenters.FirstOrDefault(other => other != datacenter) is { Value: not null } other ? other : datacenter;

    private static Argument<string> NameArgument() => new("DATACENTER") { Description = "The name of the datacenter." };

    private static DatacenterId NameOf(string name) => Names.IsDatacenter(name) ? new(name)
        : throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(name)} is not a valid datacenter name, as in east");
}

/// <summary>What <c>multidc datacenter list</c> prints of a datacenter.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsUp">True if it answers this command, or a datacenter that this command reaches.</param>
/// <param name="Silos">The number of its silos.</param>
/// <param name="Keyspaces">The number of keyspaces with replicas there.</param>
/// <param name="Added">How it was added. Null if it is in the silos' configuration.</param>
internal sealed record ListedDatacenter(DatacenterId Name, bool IsUp, int Silos, int Keyspaces, RingDatacenter? Added);
