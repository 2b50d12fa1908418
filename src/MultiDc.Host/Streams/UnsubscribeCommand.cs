using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansStreams.Operations;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;
using static MultiDc.Host.Streams.StreamArguments;

namespace MultiDc.Host.Streams;

/// <summary><c>multidc streams unsubscribe</c></summary>
internal sealed class UnsubscribeCommand(Surroundings surroundings)
{
    private readonly Argument<string?> stream = StreamArgument();
    private readonly Option<string?> subscription = SubscriptionOption();
    private readonly Option<bool> absent = new("--absent") { Description = "Only subscribers that are unreachable or have no handler." };
    private readonly Option<bool> dryRun = DryRunOption();
    private readonly Option<bool> yes = YesOption();

    private readonly Option<string?> grainClass = new("--class")
    {
        Description = "Only the subscriptions of this grain type, such as cart. Without other criteria, the class also stops being an "
            + "implicit consumer, except for the attributes that it has in running silos.",
        HelpName = "type",
    };

    private readonly Option<string?> cluster = new("--cluster")
    {
        Description = "Only the explicit subscriptions in this stopped cluster, except those of global grains.",
        HelpName = "cluster-id",
    };

    public Command Create()
    {
        const string Description = "Permanently remove the subscriptions that meet all given criteria. Their undelivered events are no "
            + "longer kept for them. Parked events stay. Without --absent, exits with code 1 if none matches.";
        subscription.Description = "Only this subscription of the stream.";
        var command = ApplicationCommand.Create(surroundings, "unsubscribe", Description, Prepare);
        command.Add(stream);
        Array.ForEach<Option>([subscription, grainClass, cluster, absent, dryRun, yes], command.Add);
        return command;
    }

    // A class that is still running records itself again.
    private static string Describe(SubscriptionChoice choice, ApplicationView view, RemovalPlan plan)
    {
        var subscriptions = Counted.Of(plan.Subscriptions.Count, "subscription");
        return plan.ConsumerKeys is not [] && choice.Ends(GrainType.Create(choice.Class!), view)
            ? $"{subscriptions} and the record of the implicit consumer {Shown.Quoted(choice.Class!)}"
            : subscriptions;
    }

    private ApplicationWork Prepare(ParseResult parsed)
    {
        var name = ParseStream(parsed.GetValue(stream));
        var choice = new SubscriptionChoice(
            name, ParseSubscription(parsed.GetValue(subscription), name), ParseName(parsed, grainClass), ParseName(parsed, cluster),
            parsed.GetValue(absent));
        if (choice is { Subscription: null, Class: null, Cluster: null, OnlyAbsent: false })
        {
            throw WrongUsage("select the subscriptions with --subscription, --class, --cluster or --absent");
        }

        var mustAsk = !parsed.GetValue(dryRun) && !parsed.GetValue(yes);
        if (mustAsk)
        {
            Confirmation.RequirePerson(surroundings, "removes subscriptions");
        }

        return (application, stop) => RemoveAsync(application, choice, parsed.GetValue(dryRun), mustAsk, stop);
    }

    private async Task<ExitCode> RemoveAsync(
        ConnectedApplication application, SubscriptionChoice choice, bool isDryRun, bool mustAsk, CancellationToken stop)
    {
        var view = await new ApplicationOrders(application.Keyspace, application.Name).ReadAsync(stop);
        if (choice.FindObjection(view) is { } objection)
        {
            throw new CommandException(ExitCode.Rejected, Safe(objection));
        }

        var inspector = StreamsCommand.InspectorOf(application, surroundings.Time, stop);
        var removal = new SubscriptionRemoval(application.Keyspace, new(new(application.Name)), inspector, surroundings.Time);
        var keyTypes = await application.ReadKeyTypesAsync(stop);
        choice = choice with { Stream = await StreamsCommand.ResolveAsync(inspector, choice.Stream) };
        var plan = await removal.PlanAsync(choice, view);
        var isEmpty = plan is { Subscriptions: [], ConsumerKeys: [] };
        if (isEmpty)
        {
            await StreamsCommand.RequireExistenceAsync(inspector, choice.Stream);
        }

        // After a mistyped name, the subscriptions that were meant would keep their events for ever.
        if (isEmpty && plan.Kept == 0 && !choice.OnlyAbsent)
        {
            var hint = choice.Class is null ? "" : ". --class takes the grain type, such as cart for the class CartGrain";
            throw new CommandException(ExitCode.KeyNotFound, $"no subscription matches{hint}");
        }

        if (choice.RetiresClass && view.ConsumerHostsOf(GrainType.Create(choice.Class!)).Any())
        {
            surroundings.Error.WriteLine("the class is still running, so only its absent implicit subscriptions are removed");
        }

        plan.Subscriptions.ForEach(one => Write(application, one, StreamPages.ShowConsumer(one.Subscriber.Consumer, keyTypes)));
        if (mustAsk && !isEmpty)
        {
            await StreamChanges.ConfirmAsync(surroundings, $"removes {Describe(choice, view, plan)}", stop);
        }

        if (!isDryRun)
        {
            var removing = removal.RemoveAsync(choice, view, plan, stop);
            await StreamChanges.RunAsync(removing, "some subscriptions may remain. It is safe to rerun the command");
            plan = await removing;
        }

        var summary = new { Removed = plan.Subscriptions.Count, plan.Kept, DryRun = isDryRun };
        var verb = isDryRun ? "would remove" : "removed";
        StreamChanges.Write(surroundings, application, summary, $"{verb} {Describe(choice, view, plan)}");
        return plan.Kept == 0 ? ExitCode.Done : throw new CommandException(
            ExitCode.Rejected, $"kept {Counted.Of(plan.Kept, "implicit subscription")}, which would come back. Remove the class or its "
                + "attribute from all silos, and then use --class without other criteria");
    }

    private void Write(ConnectedApplication application, SubscriptionSummary one, string consumer) => StreamChanges.Write(
        surroundings, application, new { one.Head.Stream, Subscription = $"{one.Subscriber.Id}", Consumer = consumer, one.Backlog },
        $"{Shown.Argument(one.Head.Stream)} {one.Subscriber.Id}: {Safe(consumer)}, {Counted.Of(one.Backlog, "undelivered event")}");
}
