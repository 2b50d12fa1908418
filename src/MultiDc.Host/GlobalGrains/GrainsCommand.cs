using System.CommandLine;
using MultiDc.Client;
using MultiDc.Client.Hosting;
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

    private delegate Task<ExitCode> Work(
        ParseResult parsed, ApplicationOrders orders, ConnectedApplication application, CancellationToken stop);

    public Command Create()
    {
        var grain = new Argument<string>("GRAIN") { Description = $"The grain's id. {TypedGrain.Forms}" };
        var keyType = TypedGrain.KeyTypeOption();
        grain.Validators.Add(static given =>
        {
            if (TypedGrain.Parse(given.GetValueOrDefault<string>(), null) is null)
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
        var locate = ApplicationCommand.Create(
            surroundings, "locate", "Print the cluster and the silo that own a grain. Exits with code 1 if it is not active.",
            parsed => (application, stop) =>
                LocateAsync(TypedGrain.Parse(parsed.GetRequiredValue(grain), parsed.GetValue(keyType))!, application, stop));
        locate.Add(grain);
        locate.Add(keyType);
        return new("grains", "Inspect and manage an application's global grains, stored state, indexes and deadlines.")
        {
            Of("list", "List the application's clusters. Exits with code 1 if it has none.", null, ListAsync),
            locate,
            Order("drain",
                "Move all global grains out of a cluster, and wait until they have left.", cluster, static orders => orders.DrainAsync),
            Order("open", "Let a drained cluster own grains again.", cluster, static orders => orders.OpenAsync),
            Order("off", "Turn global grains off, so that each cluster has its own activations during a rollout. Exits with code 1 if "
                + "MultiDc does not know the application.", types, static orders => orders.TurnOffAsync, RequireKnownAsync),
            Order("on", "Turn global grains on after a rollout. Calls are paused briefly.", clusters, static orders => orders.TurnOnAsync),
            new StatesCommand(surroundings).Create(),
            new IndexesCommand(surroundings).Create(),
            new DeadlinesCommand(surroundings).Create(),
        };
    }

    // A rollout turns global grains off before any silo uses them, so the silos cannot show that a name is mistyped.
    private static async Task RequireKnownAsync(ConnectedApplication application, CancellationToken stop)
    {
        var keyspace = application.Keyspace;
        var keys = keyspace.Client.ScanWithoutValuesAsync(keyspace.Name, KeyInterval.OfPrefix($"{application.Name}/"), stop);
        if (!application.HasOwnKeyspace && !await keys.AnyAsync(stop))
        {
            throw new CommandException(
                ExitCode.KeyNotFound, $"this application has no keys in keyspace {keyspace.Name}. Check its name, and --keyspace");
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

    private async Task<ExitCode> LocateAsync(TypedGrain typed, ConnectedApplication application, CancellationToken stop)
    {
        var orders = new ApplicationOrders(application.Keyspace, application.Name);
        var meant = typed.Resolve(await application.ReadKeyTypesAsync(stop));
        if (await orders.LocateAsync(meant.Grain, stop) is not { } owner)
        {
            throw new CommandException(ExitCode.KeyNotFound, (await orders.ReadAsync(stop)).Silos.Count == 0
                ? NoSilo
                : $"no cluster owns {Shown.Quoted(typed.Text)}: it is not active, or not global. Orleans calls a class CartGrain 'cart'");
        }

        WriteOwner(surroundings.Out, owner, application.IsJson);
        return ExitCode.Done;
    }

    private async Task<ExitCode> ListAsync(
        ParseResult parsed, ApplicationOrders orders, ConnectedApplication application, CancellationToken stop)
    {
        var view = await orders.ReadAsync(stop);
        var (settings, clusters) = (view.Settings, view.Summarize());
        if (view is { Revision: 0, Silos.Count: 0 })
        {
            throw new CommandException(ExitCode.KeyNotFound, NoSilo);
        }

        string[] warnings = [.. Reachability.FindWarnings(view), .. DeployedClasses.FindAllWarnings(view)];
        if (application.IsJson)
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
        string name, string description, Argument<T> argument, Func<ApplicationOrders, Func<T, CancellationToken, Task>> order,
        Func<ConnectedApplication, CancellationToken, Task>? check = null) =>
        Of(name, description, argument, async (parsed, orders, application, stop) =>
        {
            await (check?.Invoke(application, stop) ?? Task.CompletedTask);
            try
            {
                await order(orders)(parsed.GetValue(argument)!, stop);
                return await ListAsync(parsed, orders, application, stop);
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
            parsed => (application, stop) => work(parsed, new(application.Keyspace, application.Name), application, stop));
        if (argument is not null)
        {
            command.Add(argument);
        }

        return command;
    }
}
