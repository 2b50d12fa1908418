using System.CommandLine;
using System.Globalization;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Deadlines.Operations;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.GlobalGrains;

/// <summary><c>multidc grains deadlines</c></summary>
internal sealed class DeadlinesCommand(Surroundings surroundings)
{
    private readonly Argument<string?> grain = new("GRAIN")
    {
        Description = $"Only the deadlines of this grain. {TypedGrain.Forms}",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> overdue = new("--overdue")
    {
        Description = "List only the deadlines whose time has passed by this machine's clock, the oldest first.",
    };

    private readonly Option<string?> cancel = new("--cancel")
    {
        Description = "Remove this deadline of GRAIN without running it. The grain's state is not changed.",
        HelpName = "NAME",
    };

    private readonly Option<string?> keyType = TypedGrain.KeyTypeOption();

    public Command Create()
    {
        const string Description = "List an application's deadlines, or cancel one. Each line has a grain, a name and a time, separated by "
            + "tabs. No grain is activated. Exits with code 1 if there are none.";
        var command = ApplicationCommand.Create(surroundings, "deadlines", Description, Prepare);
        command.Add(grain);
        command.Add(overdue);
        command.Add(cancel);
        command.Add(keyType);
        return command;
    }

    private static void RequireName(string name)
    {
        try
        {
            OrleansProviders.Deadline.Cancel(name);
        }
        catch (ArgumentException)
        {
            throw new CommandException(ExitCode.WrongUsage, $"the name of a deadline has 1 to {DeadlineRules.MaxNameBytes} bytes");
        }
    }

    private ApplicationWork Prepare(ParseResult parsed)
    {
        var (text, name, onlyOverdue) = (parsed.GetValue(grain), parsed.GetValue(cancel), parsed.GetValue(overdue));
        var typed = TypedGrain.Parse(text, parsed.GetValue(keyType));
        if (text is not null && typed is null)
        {
            throw new CommandException(ExitCode.WrongUsage, "a grain's id has the form TYPE/KEY, such as cart/ann");
        }

        if (name is null)
        {
            return (application, stop) => ListAsync(application, typed, onlyOverdue, stop);
        }

        if (typed is null || onlyOverdue)
        {
            throw new CommandException(ExitCode.WrongUsage, "--cancel removes one deadline. Name its GRAIN, and omit --overdue");
        }

        RequireName(name);
        return (application, stop) => CancelAsync(application, typed, name, stop);
    }

    private async Task<ExitCode> ListAsync(ConnectedApplication application, TypedGrain? typed, bool onlyOverdue, CancellationToken stop)
    {
        var inspector = new DeadlineInspector(application.Keyspace, new(application.Name));
        var keyTypes = await application.ReadKeyTypesAsync(stop);
        var only = typed?.Resolve(keyTypes).Grain;
        var now = surroundings.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var deadlines = inspector.ListAsync(only, stop);
        if (onlyOverdue)
        {
            deadlines = only is null
                ? inspector.ListBeforeAsync(now, stop)
                : deadlines.Where(one => one.At < now).OrderBy(static one => one.At);
        }

        var hasAny = false;
        await foreach (var deadline in deadlines)
        {
            hasAny = true;
            Write(deadline, keyTypes, application.IsJson, isCancelled: false);
        }

        var subject = typed is null ? "this application" : Shown.Quoted(typed.Text);
        return hasAny
            ? ExitCode.Done
            : throw new CommandException(ExitCode.KeyNotFound, $"{subject} has no {(onlyOverdue ? "overdue " : "")}deadlines");
    }

    private async Task<ExitCode> CancelAsync(ConnectedApplication application, TypedGrain typed, string name, CancellationToken stop)
    {
        var inspector = new DeadlineInspector(application.Keyspace, new(application.Name));
        var keyTypes = await application.ReadKeyTypesAsync(stop);
        try
        {
            var removed = await inspector.CancelAsync(typed.Resolve(keyTypes).Grain, name, stop)
                ?? throw new CommandException(ExitCode.KeyNotFound, $"{Shown.Quoted(typed.Text)} has no deadline {Shown.Quoted(name)}");
            Write(removed, keyTypes, application.IsJson, isCancelled: true);
            return ExitCode.Done;
        }
        catch (MultiDcOutcomeUnknownException unknown)
        {
            throw new CommandException(
                ExitCode.UnknownOutcome, $"the deadline may have been cancelled. List it to find out: {Safe(unknown.Message)}");
        }
    }

    // A table would have to hold all rows to align them.
    private void Write(StoredDeadline deadline, GrainKeyTypes keyTypes, bool isJson, bool isCancelled)
    {
        var id = keyTypes.Format(deadline.GrainId);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(deadline.At);
        var due = time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        if (!isJson)
        {
            surroundings.Out.WriteLine($"{(isCancelled ? "cancelled " : "")}{Shown.Of(id)}\t{Safe(deadline.Name)}\t{due}");
            return;
        }

        JsonLine.Write(surroundings.Out, json =>
        {
            JsonLine.WriteBytes(json, "id", id);
            json.WriteString("name", deadline.Name);
            json.WriteString("due", due);
            if (isCancelled)
            {
                json.WriteBoolean("cancelled", true);
            }
        });
    }
}
