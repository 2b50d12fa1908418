using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using MultiDc.Web.Console.Data;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;
using static MultiDc.Host.Streams.StreamArguments;

namespace MultiDc.Host.Streams;

/// <summary><c>multidc streams</c></summary>
internal sealed class StreamsCommand(Surroundings surroundings)
{
    public static StreamInspector InspectorOf(ConnectedApplication application, TimeProvider time, CancellationToken stop) =>
        new(new KeyScanner(application.Keyspace, stop), new(new(application.Name)), time);

    /// <summary>Distinguishes a mistyped name from an empty result.</summary>
    public static async Task RequireExistenceAsync(StreamInspector inspector, StreamName? stream)
    {
        if (stream is { } name && await inspector.FindAsync(name) is null)
        {
            throw NoStream(name);
        }

        if (stream is null && !await inspector.ListAsync(null).AnyAsync())
        {
            throw new CommandException(ExitCode.KeyNotFound, "this application has no streams. Check its name, and --keyspace");
        }
    }

    /// <summary>Finds a stream with a GUID key, which Orleans stores without dashes. A name as it is listed comes first.</summary>
    public static async Task<StreamName> ResolveAsync(StreamInspector inspector, StreamName typed)
    {
        if (!Guid.TryParseExact(typed.Text.Split(':')[^1], "D", out var guid) || await inspector.FindAsync(typed) is not null)
        {
            return typed;
        }

        var ofGuid = StreamName.Of(typed.Provider, StreamId.Create(typed.Id.GetNamespace(), guid));
        return await inspector.FindAsync(ofGuid) is null ? typed : ofGuid;
    }

    /// <inheritdoc cref="ResolveAsync(StreamInspector, StreamName)"/>
    public static async Task<StreamName?> ResolveAsync(StreamInspector inspector, StreamName? typed) =>
        typed is { } name ? await ResolveAsync(inspector, name) : null;

    public Command Create() => new("streams", "Inspect an application's Orleans streams, handle parked events, and clean up.")
    {
        CreateList(),
        CreateConsumers(),
        CreateParked(),
        new ParkCommand(surroundings).Create(),
        new UnparkCommand(surroundings).CreateRetry(),
        new UnparkCommand(surroundings).CreateDiscard(),
        new UnsubscribeCommand(surroundings).Create(),
        new DeleteStreamsCommand(surroundings).Create(),
    };

    public static CommandException NoStream(StreamName name) =>
        new(ExitCode.KeyNotFound, $"this application has no stream {Shown.Quoted(name.Text)}");

    public static void WriteParked(TextWriter output, ShownParkedEvent parked, bool isJson)
    {
        if (isJson)
        {
            JsonLine.Write(output, parked);
            return;
        }

        // The first line can be pasted into 'retry' and 'discard'. Only that line is not indented, so no exception can imitate it.
        output.WriteLine($"{Shown.Argument(parked.Stream)} {parked.Token} --subscription {parked.Subscription}");
        output.WriteLine($"  parked at {parked.ParkedAt:u} for {Safe(parked.Consumer)}");
        foreach (var line in parked.Error.ReplaceLineEndings("\n").Split('\n'))
        {
            output.WriteLine($"    {Safe(line)}");
        }

        output.WriteLine($"  type: {Safe(parked.EventType)}");
        output.WriteLine($"  content: {Safe(parked.Content)}");
    }

    private static Option<int> LimitOption() => NumberOption.Number("--limit", "Print at most this many.", 100, 1, 1_000_000, "count");

    private static string DescribeLag(double seconds) => BalanceText.DescribeTime(TimeSpan.FromSeconds(seconds));

    private static string[] CellsOf(ShownStream one) =>
    [
        Safe(one.Stream), $"{one.Events}", $"{one.Bytes}", $"{one.Subscriptions}", $"{one.Absent}", $"{one.Backlog}",
        DescribeLag(one.LagSeconds), $"{one.Parked}",
    ];

    private static string[] CellsOf(ShownSubscription one) =>
    [
        one.Subscription, one.Kind, one.IsAbsent ? "yes" : "no", $"{one.Backlog}", DescribeLag(one.LagSeconds), $"{one.Parked}",
        Safe(one.Cluster ?? "-"), Safe(one.Consumer),
    ];

    private Command CreateList()
    {
        const string Description = "List the streams, or the subscriptions of one stream. BACKLOG is the number of events that the "
            + "slowest subscriber has yet to handle, and LAG is the age of the oldest of them.";
        var stream = StreamArgument();
        var limit = LimitOption();
        var behind = new Option<bool>("--behind") { Description = "Only those with a backlog, an absent subscriber or parked events." };
        var after = new Option<string?>("--after") { Description = "Continue after this stream or subscription.", HelpName = "name" };
        var command = ApplicationCommand.Create(surroundings, "list", Description, parsed =>
        {
            if (ParseStream(parsed.GetValue(stream)) is not { } name)
            {
                return ListStreams(ParseStream(parsed.GetValue(after)), parsed.GetValue(behind), parsed.GetValue(limit));
            }

            var last = ParseSubscription(parsed.GetValue(after), name);
            return ListSubscriptions(name, last, parsed.GetValue(behind), parsed.GetValue(limit));
        });
        command.Add(stream);
        command.Add(behind);
        command.Add(limit);
        command.Add(after);
        return command;
    }

    private Command CreateConsumers()
    {
        const string Description = "List the grain classes that have implicit subscriptions, and the clusters that run them. Streams "
            + "keep events for these classes until you remove them with 'multidc streams unsubscribe --class'.";
        return ApplicationCommand.Create(surroundings, "consumers", Description, _ => async (application, stop) =>
        {
            var view = await new ApplicationOrders(application.Keyspace, application.Name).ReadAsync(stop);
            ShownConsumer[] rows = [.. view.Consumers.Values.GroupBy(static one => one.Type).Select(one => ShownConsumer.Of(one, view))];
            WritePage(application.IsJson, ["CLASS", "NAMESPACES", "CLUSTERS"], rows, static one => one.ToCells(), next: null);
            return ExitCode.Done;
        });
    }

    private Command CreateParked()
    {
        const string Description = "List the parked events, each with its type, its content and the exception of its handler.";
        var stream = StreamArgument();
        var subscription = SubscriptionOption();
        var limit = LimitOption();
        var command = ApplicationCommand.Create(surroundings, "parked", Description, parsed =>
        {
            var name = ParseStream(parsed.GetValue(stream));
            return ListParked(name, ParseSubscription(parsed.GetValue(subscription), name), parsed.GetValue(limit));
        });
        command.Add(stream);
        command.Add(subscription);
        command.Add(limit);
        return command;
    }

    private ApplicationWork ListStreams(StreamName? after, bool onlyBehind, int limit) => async (application, stop) =>
    {
        var inspector = InspectorOf(application, surroundings.Time, stop);
        var page = await new StreamPages(inspector, limit).ListAsync(after, onlyBehind);
        if (page.Streams.Count == 0)
        {
            await RequireExistenceAsync(inspector, null);
        }

        string[] head = ["STREAM", "EVENTS", "BYTES", "SUBSCRIPTIONS", "ABSENT", "BACKLOG", "LAG", "PARKED"];
        WritePage(application.IsJson, head, page.Streams, CellsOf, page.Next);
        return ExitCode.Done;
    };

    private ApplicationWork ListSubscriptions(StreamName stream, Guid? after, bool onlyBehind, int limit) => async (application, stop) =>
    {
        var inspector = InspectorOf(application, surroundings.Time, stop);
        var pages = new StreamPages(inspector, limit) { KeyTypes = await application.ReadKeyTypesAsync(stop) };
        stream = await ResolveAsync(inspector, stream);
        var page = await pages.ListSubscriptionsAsync(stream, after?.ToString(), onlyBehind) ?? throw NoStream(stream);
        string[] head = ["SUBSCRIPTION", "KIND", "ABSENT", "BACKLOG", "LAG", "PARKED", "CLUSTER", "CONSUMER"];
        WritePage(application.IsJson, head, page.Subscriptions, CellsOf, page.Next);
        return ExitCode.Done;
    };

    private ApplicationWork ListParked(StreamName? stream, Guid? subscription, int limit) => async (application, stop) =>
    {
        var inspector = InspectorOf(application, surroundings.Time, stop);
        var pages = new StreamPages(inspector, limit) { KeyTypes = await application.ReadKeyTypesAsync(stop) };
        stream = await ResolveAsync(inspector, stream);
        var page = await pages.ListParkedAsync(stream, subscription, null);
        foreach (var parked in page.Events)
        {
            WriteParked(surroundings.Out, parked, application.IsJson);
        }

        if (page.Events.Count == 0)
        {
            await RequireExistenceAsync(inspector, stream);
            surroundings.Error.WriteLine("no events are parked");
        }
        else if (page.Next is not null)
        {
            surroundings.Error.WriteLine("there are more: raise --limit, or name a stream or a subscription");
        }

        return ExitCode.Done;
    };

    private void WritePage<T>(bool isJson, string[] head, IReadOnlyList<T> rows, Func<T, string[]> cellsOf, string? next)
        where T : class
    {
        if (isJson)
        {
            foreach (var row in rows)
            {
                JsonLine.Write(surroundings.Out, row);
            }
        }
        else if (rows.Count == 0)
        {
            surroundings.Error.WriteLine("none found");
        }
        else
        {
            TextTable.Write(surroundings.Out, surroundings.OutWidth, head, [.. rows.Select(cellsOf)]);
        }

        if (next is not null)
        {
            surroundings.Error.WriteLine($"there are more: raise --limit, or continue with --after {Shown.Argument(next)}");
        }
    }
}
