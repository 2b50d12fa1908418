using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using static MultiDc.Host.Streams.StreamArguments;

namespace MultiDc.Host.Streams;

/// <summary><c>multidc streams park</c></summary>
internal sealed class ParkCommand(Surroundings surroundings)
{
    public Command Create()
    {
        const string Description = "Park the event at which a subscription is stuck, so that delivery continues with the next one. "
            + "Each run parks one more event.";
        var stream = StreamArgument();
        stream.Arity = ArgumentArity.ExactlyOne;
        var subscription = SubscriptionOption();
        subscription.Description = "The subscription. You can omit it if only one has a backlog.";
        var dryRun = DryRunOption();
        var command = ApplicationCommand.Create(surroundings, "park", Description, parsed =>
        {
            var name = ParseStream(parsed.GetValue(stream)) ?? throw WrongUsage("name a STREAM");
            var id = ParseSubscription(parsed.GetValue(subscription), name);
            return (application, stop) => ParkAsync(application, name, id, parsed.GetValue(dryRun), stop);
        });
        command.Add(stream);
        command.Add(subscription);
        command.Add(dryRun);
        return command;
    }

    private static CommandException NotStuck() =>
        new(ExitCode.KeyNotFound, "no such subscription is waiting for an event. See 'multidc streams list'");

    private static Guid FindOnlyOneBehind(StreamSummary stream) => stream.Subscriptions.FindAll(static one => one.Backlog > 0) switch
    {
        [] => throw NotStuck(),
        [var only] => only.Subscriber.Id,
        var several => throw WrongUsage($"{several.Count} subscriptions have a backlog. Choose one with --subscription"),
    };

    private async Task<ExitCode> ParkAsync(
        ConnectedApplication application, StreamName stream, Guid? subscription, bool isDryRun, CancellationToken stop)
    {
        var inspector = StreamsCommand.InspectorOf(application, surroundings.Time, stop);
        var keyTypes = await application.ReadKeyTypesAsync(stop);
        stream = await StreamsCommand.ResolveAsync(inspector, stream);
        var summary = await inspector.FindAsync(stream) ?? throw StreamsCommand.NoStream(stream);
        var parking = new StuckEvents(application.Keyspace, new(new(application.Name)), surroundings.Time)
            .ParkAsync(stream, subscription ?? FindOnlyOneBehind(summary), isDryRun, stop);
        await StreamChanges.RunAsync(parking, "the event may have been parked. Check 'multidc streams parked' before you retry");
        var parked = await parking ?? throw NotStuck();
        if (isDryRun)
        {
            surroundings.Error.WriteLine("this is a dry run: nothing was parked. Without --dry-run, the result would be:");
        }

        StreamsCommand.WriteParked(surroundings.Out, StreamPages.Show(ParkedSummary.Of(parked), keyTypes), application.IsJson);
        return ExitCode.Done;
    }
}
