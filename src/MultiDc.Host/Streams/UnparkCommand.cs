using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using static MultiDc.Host.Streams.StreamArguments;

namespace MultiDc.Host.Streams;

/// <summary><c>multidc streams retry</c> and <c>discard</c>. Omitting an argument never selects more events.</summary>
internal sealed class UnparkCommand(Surroundings surroundings)
{
    private readonly Argument<string?> stream = StreamArgument();
    private readonly Option<string?> subscription = SubscriptionOption();
    private readonly Option<bool> all = new("--all") { Description = "All parked events of the stream." };
    private readonly Option<bool> allStreams = new("--all-streams") { Description = "All parked events of the application." };
    private readonly Option<bool> dryRun = DryRunOption();

    private readonly Argument<string?> token = new("TOKEN")
    {
        Description = "The event's token as 'multidc streams parked' prints it, such as 1207.0.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public Command CreateRetry()
    {
        const string Description = "Deliver parked events again. Each is appended to its stream with a new token, and reaches only the "
            + "subscription that it was parked for. The command does not wait for the delivery.";
        return Create("retry", Description, (_, target) => (application, stop) => RetryAsync(application, target, stop));
    }

    public Command CreateDiscard()
    {
        var yes = new Option<bool>("--yes") { Description = "With --all or --all-streams: do not ask for confirmation." };
        var command = Create("discard", "Permanently delete parked events.", (parsed, target) =>
        {
            var mustAsk = target.Token is null && !parsed.GetValue(yes);
            if (mustAsk)
            {
                Confirmation.RequirePerson(surroundings, "deletes parked events");
            }

            return (application, stop) => DiscardAsync(application, target, mustAsk, stop);
        });
        command.Add(yes);
        return command;
    }

    private static async Task<UnparkResult> ChangeAsync(ConnectedApplication application, Func<ParkedEvents, Task<UnparkResult>> change)
    {
        var changing = change(new(application.Keyspace, new(new(application.Name))));
        await StreamChanges.RunAsync(changing, "some events may still be parked. It is safe to rerun the command");
        return await changing;
    }

    private Command Create(string name, string description, Func<ParseResult, Target, ApplicationWork> prepare)
    {
        var command = ApplicationCommand.Create(surroundings, name, description, parsed =>
        {
            var target = ParseTarget(parsed);
            return parsed.GetValue(dryRun) ? (application, stop) => CountAsync(application, target, name, stop) : prepare(parsed, target);
        });
        command.Add(stream);
        command.Add(token);
        command.Add(subscription);
        command.Add(all);
        command.Add(allStreams);
        command.Add(dryRun);
        return command;
    }

    private Target ParseTarget(ParseResult parsed)
    {
        var name = ParseStream(parsed.GetValue(stream));
        Position? position = null;
        if (parsed.GetValue(token) is { } text)
        {
            position = ParkedKey.ParseToken(text) ?? throw WrongUsage($"{Shown.Quoted(text)} is not a token, such as 1207.0");
        }

        var isUnambiguous = parsed.GetValue(allStreams)
            ? name is null && !parsed.GetValue(all)
            : name is not null && position.HasValue != parsed.GetValue(all);
        return isUnambiguous
            ? new(name, ParseSubscription(parsed.GetValue(subscription), name), position)
            : throw WrongUsage("select the events with exactly one of: STREAM TOKEN, STREAM --all, or --all-streams");
    }

    // The selection is fixed first, so that it includes no event that is parked while the command asks or works.
    private async Task<List<ParkedKey>> SelectAsync(ConnectedApplication application, Target target, CancellationToken stop)
    {
        var inspector = StreamsCommand.InspectorOf(application, surroundings.Time, stop);
        target = target with { Stream = await StreamsCommand.ResolveAsync(inspector, target.Stream) };
        var found = await inspector.ListParkedKeysAsync(target.Stream, target.Subscription)
            .Where(one => target.Token is null || one.Position == target.Token).ToListAsync(stop);
        if (found.Count == 0)
        {
            await StreamsCommand.RequireExistenceAsync(inspector, target.Stream);
        }

        if (target.Token is null || found.Count == 1)
        {
            return found;
        }

        throw found.Count == 0
            ? new CommandException(ExitCode.KeyNotFound, $"event {target.Token} is not parked. See 'multidc streams parked'")
            : WrongUsage($"event {target.Token} is parked for {found.Count} subscriptions. Choose one with --subscription");
    }

    private async Task<ExitCode> CountAsync(ConnectedApplication application, Target target, string verb, CancellationToken stop)
    {
        var events = await SelectAsync(application, target, stop);
        Write(application, new { Selected = events.Count, DryRun = true }, $"would {verb} {Counted.Of(events.Count, "parked event")}");
        return ExitCode.Done;
    }

    private async Task<ExitCode> RetryAsync(ConnectedApplication application, Target target, CancellationToken stop)
    {
        var events = await SelectAsync(application, target, stop);
        var result = await ChangeAsync(application, parked => parked.RetryAsync(events, stop));
        Write(application, new { Retried = result.Done, result.Unsubscribed }, $"queued {Counted.Of(result.Done, "event")} for delivery");
        if (result.Unsubscribed > 0)
        {
            throw new CommandException(ExitCode.Rejected, $"cannot retry {Counted.Of(result.Unsubscribed, "event")} whose subscription "
                + "no longer exists. If the consumer is an implicit one, deploy its class again. Otherwise, use 'multidc streams discard'");
        }

        return ExitCode.Done;
    }

    private async Task<ExitCode> DiscardAsync(ConnectedApplication application, Target target, bool mustAsk, CancellationToken stop)
    {
        var events = await SelectAsync(application, target, stop);
        if (mustAsk && events.Count > 0)
        {
            var what = $"deletes {Counted.Of(events.Count, "parked event")} of {Shown.Quoted(target.Stream?.Text ?? application.Name)}";
            await StreamChanges.ConfirmAsync(surroundings, what, stop);
        }

        var result = await ChangeAsync(application, parked => parked.DiscardAsync(events, stop));
        Write(application, new { Discarded = result.Done }, $"discarded {Counted.Of(result.Done, "event")}");
        return ExitCode.Done;
    }

    private void Write(ConnectedApplication application, object json, string text) =>
        StreamChanges.Write(surroundings, application, json, text);

    private sealed record Target(StreamName? Stream, Guid? Subscription, Position? Token);
}
