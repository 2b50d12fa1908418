using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Consul;

namespace MultiDc.Host.Consul;

/// <summary><c>multidc services</c></summary>
internal static class ServicesCommand
{
    private const string HowToRegister =
        "Services register through Consul's API ('multidc run --consul'), or with AddMultiDcService in .NET";

    private static readonly string[] Head = ["SERVICE", "ID", "DATACENTER", "ADDRESS", "STATUS", "TAGS"];

    public static Command Create(Surroundings surroundings)
    {
        var service = new Argument<string?>("NAME")
        {
            Description = "Show only the instances of this service. Exits with code 1 if it has none.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var keyspace = ClientCommand.KeyspaceOption();
        keyspace.DefaultValueFactory = static _ => ConsulApiOptions.DefaultKeyspace;
        var connecting = new ConnectOptions(surroundings);
        var command = new Command("services", "List the registered services in all datacenters, with their health.") { service, keyspace };
        return command.Connected(surroundings, connecting, parsed => async (work, cancellationToken) =>
        {
            var (name, of) = (parsed.GetValue(service), parsed.GetRequiredValue(keyspace));
            var instances = await ListAsync(work, name, of, cancellationToken).ConfigureAwait(false);
            if (instances.Count == 0)
            {
                surroundings.Error.WriteLine(name is null ? $"keyspace {Shown.Quoted(of)} has no services. {HowToRegister}"
                    : $"keyspace {Shown.Quoted(of)} has no service {Shown.Quoted(name)}. 'multidc services' without a name lists all");
                return name is null ? ExitCode.Done : ExitCode.KeyNotFound;
            }

            Write(surroundings.Out, surroundings.OutWidth, instances, connecting.IsJson(parsed));
            return ExitCode.Done;
        });
    }

    /// <summary>Prints a table, or one JSON object for each instance.</summary>
    internal static void Write(TextWriter output, int? width, IReadOnlyList<ServiceInstance> instances, bool isJson)
    {
        if (!isJson)
        {
            TextTable.Write(output, width, Head, [.. instances.Select(RowOf)]);
            return;
        }

        foreach (var one in instances)
        {
            JsonLine.Write(output, new { one.Name, one.Id, one.Datacenter, one.Address, one.Port, one.Status, one.Tags, one.Meta });
        }
    }

    private static async Task<IReadOnlyList<ServiceInstance>> ListAsync(
        ClientWork work, string? name, string keyspace, CancellationToken cancellationToken)
    {
        if (!Names.IsKeyspace(keyspace))
        {
            throw new CommandException(ExitCode.WrongUsage,
                $"{Shown.Quoted(keyspace)} is not a valid keyspace name. A name has {Names.Rule}");
        }

        try
        {
            return await work.Client.ListServicesAsync(name, keyspace, work.Remaining, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception)
        {
            throw new CommandException(
                CommandOutcomes.ExitCodeOf(exception.Reason),
                exception.Reason == RejectionReason.UnknownKeyspace
                    ? $"there is no keyspace {Shown.Quoted(keyspace)}, so there are no services. {HowToRegister}"
                    : Outcomes.Describe(new Rejected(exception.Reason, exception.Message)),
                exception);
        }
    }

    private static string[] RowOf(ServiceInstance one)
    {
        var address = one.Port == 0 ? one.Address : one.Address.Contains(':') ? $"[{one.Address}]:{one.Port}" : $"{one.Address}:{one.Port}";
        string[] cells = [one.Name, one.Id, one.Datacenter, address, one.Status, string.Join(',', one.Tags)];
        return [.. cells.Select(static cell => Shown.Of(Encoding.UTF8.GetBytes(cell)))];
    }
}
