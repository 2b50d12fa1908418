using System.CommandLine;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.GlobalGrains;

/// <summary><c>multidc grains</c></summary>
internal sealed class GrainsCommand(Surroundings surroundings)
{
    private const string NoSilo = "no silo of this application runs with UseMultiDcGlobalGrains(). Check its name, and --keyspace";

    private delegate Task<ExitCode> Work(ParseResult parsed, ApplicationOrders orders, bool isJson, CancellationToken stop);

    public Command Create()
    {
        var grain = new Argument<string>("GRAIN") { Description = "The grain's id as Orleans prints it, such as cart/ann." };
        grain.Validators.Add(static given =>
        {
            if (!GrainId.TryParse(given.GetValueOrDefault<string>(), out _))
            {
                given.AddError("a grain's id has the form TYPE/KEY, such as cart/ann");
            }
        });
        var cluster = new Argument<string>("CLUSTER") { Description = "Orleans' ClusterId." };
        var clusters = new Argument<string[]>("CLUSTERS")
        {
            Description = "The ClusterIds of all the application's clusters. A cluster that you omit may keep running its own activations.",
            Arity = ArgumentArity.OneOrMore,
        };
        var types = new Argument<string[]>("TYPES") { Description = "Apply only to these grain types, such as cart. Default: all." };
        return new("grains", "Inspect and manage an application's global grains, stored state and indexes.")
        {
            Of("list", "List the application's clusters. Exits with code 1 if it has none.", null, ListAsync),
            Of("locate", "Print the cluster and the silo that own a grain. Exits with code 1 if it is not active.", grain, LocateAsync),
            Order("drain",
                "Move all global grains out of a cluster, and wait until they have left.", cluster, static orders => orders.DrainAsync),
            Order("open", "Let a drained cluster own grains again.", cluster, static orders => orders.OpenAsync),
            Order("off", "Turn global grains off, so that each cluster has its own activations during a "
                + "rollout.", types, static orders => orders.TurnOffAsync),
            Order("on", "Turn global grains on after a rollout. Calls are paused briefly.", clusters, static orders => orders.TurnOnAsync),
            new StatesCommand(surroundings).Create(),
            new IndexesCommand(surroundings).Create(),
        };

        async Task<ExitCode> LocateAsync(ParseResult parsed, ApplicationOrders orders, bool isJson, CancellationToken stop)
        {
            var id = parsed.GetRequiredValue(grain);
            if (await orders.LocateAsync(GrainId.Parse(id), stop) is not { } owner)
            {
                throw new CommandException(ExitCode.KeyNotFound, (await orders.ReadAsync(stop)).Silos.Count == 0
                    ? NoSilo
                    : $"no cluster owns {Shown.Quoted(id)}: it is not active, or not global. Orleans calls a class CartGrain 'cart'");
            }

            WriteOwner(surroundings.Out, owner, isJson);
            return ExitCode.Done;
        }
    }

    private static void WriteOwner(TextWriter output, SiloRecord owner, bool isJson)
    {
        if (isJson)
        {
            JsonLine.Write(output, new { owner.Cluster, Silo = owner.Address, owner.Relay });
        }
        else
        {
            output.WriteLine($"cluster {Safe(owner.Cluster)}, silo {Safe(owner.Address)}, relay {Safe(owner.Relay)}");
        }
    }

    private async Task<ExitCode> ListAsync(ParseResult parsed, ApplicationOrders orders, bool isJson, CancellationToken stop)
    {
        var view = await orders.ReadAsync(stop);
        var (settings, clusters) = (view.Settings, view.Summarize());
        if (view is { Revision: 0, Silos.Count: 0 })
        {
            throw new CommandException(ExitCode.KeyNotFound, NoSilo);
        }

        string[] warnings = [.. Reachability.FindWarnings(view), .. DeployedClasses.FindAllWarnings(view)];
        if (isJson)
        {
            var off = settings.Off.Except([GlobalSettings.UntilAgreed]).ToArray();
            JsonLine.Write(
                surroundings.Out, new { Off = off, Switching = settings.Next is not null, Clusters = clusters, Warnings = warnings });
            return ExitCode.Done;
        }

        surroundings.Out.WriteLine($"global grains are {Safe(settings.DescribeMode())}");
        if (clusters.Length > 0)
        {
            TextTable.Write(
                surroundings.Out, surroundings.OutWidth, ["CLUSTER", "STATE", "SILOS", "GRAINS"],
                [.. clusters.Select(static one => new[] { Safe(one.Cluster), one.State, $"{one.Silos}", $"{one.Grains}" })]);
        }

        // Standard output keeps only the table, which scripts may parse.
        foreach (var warning in warnings)
        {
            surroundings.Error.WriteLine($"warning: {Safe(warning)}");
        }

        return ExitCode.Done;
    }

    private Command Order<T>(
        string name, string description, Argument<T> argument, Func<ApplicationOrders, Func<T, CancellationToken, Task>> order) =>
        Of(name, description, argument, async (parsed, orders, isJson, stop) =>
        {
            try
            {
                await order(orders)(parsed.GetValue(argument)!, stop);
                return await ListAsync(parsed, orders, isJson, stop);
            }
            catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false })
            {
                // A read may fail after the order was stored.
                throw new CommandException(ExitCode.UnknownOutcome,
                    $"the operation may still be running. Rerun the command: {exception.Message}");
            }
        });

    private Command Of(string name, string description, Argument? argument, Work work)
    {
        var command = ApplicationCommand.Create(
            surroundings, name, description,
            parsed => (application, stop) => work(parsed, new(application.Keyspace, application.Name), application.IsJson, stop));
        if (argument is not null)
        {
            command.Add(argument);
        }

        return command;
    }
}
