using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using static MultiDc.Host.Streams.StreamArguments;

namespace MultiDc.Host.Streams;

/// <summary><c>multidc streams delete</c></summary>
internal sealed class DeleteStreamsCommand(Surroundings surroundings)
{
    private readonly Argument<string?> stream = StreamArgument();
    private readonly Option<string?> provider = new("--provider") { Description = "All streams of this provider.", HelpName = "name" };
    private readonly Option<bool> dryRun = DryRunOption();
    private readonly Option<bool> yes = YesOption();

    public Command Create()
    {
        const string Description = "Permanently delete streams with their events, subscriptions, parked events and events in outboxes. "
            + "Subscribers are not told. Publishing to a deleted stream creates it again.";
        var command = ApplicationCommand.Create(surroundings, "delete", Description, Prepare);
        command.Add(stream);
        Array.ForEach<Option>([provider, dryRun, yes], command.Add);
        return command;
    }

    private static async Task<List<DeletedStream>> FindAsync(
        StreamDeletion deletion, StreamName? one, string? ofProvider, CancellationToken stop)
    {
        if (one is { } name)
        {
            return [await deletion.FindAsync(name, stop) ?? throw StreamsCommand.NoStream(name)];
        }

        return await deletion.FindAllAsync(ofProvider!, stop) is [_, ..] found
            ? found
            : throw new CommandException(ExitCode.KeyNotFound, $"this application has no streams of provider {Shown.Quoted(ofProvider!)}");
    }

    private static string Describe(DeletedStream one) =>
        $"{Shown.Argument(one.Stream)}: {Counted.Of(one.Events, "event")}, {Counted.Of(one.Subscriptions, "subscription")}, "
        + $"{one.Parked} parked, {Counted.Of(one.OutboxEntries, "outbox write")}";

    private ApplicationWork Prepare(ParseResult parsed)
    {
        var name = ParseStream(parsed.GetValue(stream));
        var ofProvider = ParseName(parsed, provider);
        if (name.HasValue == (ofProvider is not null))
        {
            throw WrongUsage("select the streams with exactly one of: STREAM, or --provider");
        }

        var isDryRun = parsed.GetValue(dryRun);
        var mustAsk = !isDryRun && !parsed.GetValue(yes);
        if (mustAsk)
        {
            Confirmation.RequirePerson(surroundings, "deletes streams");
        }

        return async (application, stop) =>
        {
            var inspector = StreamsCommand.InspectorOf(application, surroundings.Time, stop);
            var deletion = new StreamDeletion(application.Keyspace, new(new(application.Name)), inspector);
            var found = await FindAsync(deletion, await StreamsCommand.ResolveAsync(inspector, name), ofProvider, stop);
            found.ForEach(one => StreamChanges.Write(surroundings, application, one, Describe(one)));
            var what = Counted.Of(found.Count, "stream");
            if (mustAsk)
            {
                await StreamChanges.ConfirmAsync(surroundings, $"deletes {what}", stop);
            }

            if (!isDryRun)
            {
                await StreamChanges.RunAsync(deletion.DeleteAsync(found, stop), "some keys may remain. It is safe to rerun the command");
            }

            var summary = new { Deleted = found.Count, DryRun = isDryRun };
            StreamChanges.Write(surroundings, application, summary, $"{(isDryRun ? "would delete" : "deleted")} {what}");
            return ExitCode.Done;
        };
    }
}
