using System.CommandLine;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Operations;
using static MultiDc.Host.GlobalGrains.ApplicationCommand;

namespace MultiDc.Host.GlobalGrains;

/// <summary><c>multidc grains indexes</c></summary>
internal sealed class IndexesCommand(Surroundings surroundings)
{
    private readonly Option<string?> drop = new("--drop")
    {
        Description = "Delete this index, such as by-customer.1, with all its copies. The command first watches it for "
            + $"{IndexRemoval.RequiredAbsence.TotalSeconds} seconds, and refuses if a silo declares it. Grain state is not changed. "
            + "If the command is interrupted, run it again.",
        HelpName = "NAME.VERSION",
    };

    public Command Create()
    {
        const string Description = "List the application's grain indexes, with the progress of their builds and the silos that maintain "
            + "them. MARKS counts the states that were written without the index and are not indexed yet. Exits with code 1 if there "
            + "are no indexes.";
        var command = ApplicationCommand.Create(surroundings, "indexes", Description, Prepare);
        command.Add(drop);
        return command;
    }

    private static string[] CellsOf(IndexStatus index, long entries) =>
    [
        index.Id, index.StateName, $"{index.CompleteShards}/{index.Shards}", $"{entries}", $"{index.Marks}",
        index.Worker is { } worker ? Safe(worker.Silo) : "no silo declares it",
        index.State is IndexState.Building or IndexState.Incomplete ? $"{Counted.Of(index.StatesDone, "state")} in unfinished shards" : "",
    ];

    private static object JsonOf(IndexStatus index, long entries) => new
    {
        Index = index.Id,
        State = index.StateName,
        index.Shards,
        index.CompleteShards,
        index.StatesDone,
        Entries = entries,
        index.Marks,
        Silo = JsonLine.OrNull(index.Worker?.Silo),
        index.Problem,
        MissingAtAudit = index.Audit?.Missing,
    };

    private static async Task<long> RemoveAsync(IndexRemoval removal, CancellationToken stop)
    {
        try
        {
            return await removal.RemoveAsync(stop);
        }
        catch (Exception exception) when (IsTransient(exception))
        {
            throw new CommandException(
                ExitCode.UnknownOutcome, $"a part of the index may remain. It is safe to rerun the command: {Safe(exception.Message)}");
        }

        static bool IsTransient(Exception exception) =>
            exception is MultiDcUnavailableException or MultiDcOutcomeUnknownException or MultiDcRejectedException { IsTransient: true };
    }

    private ApplicationWork Prepare(ParseResult parsed)
    {
        if (parsed.GetValue(drop) is not { } id)
        {
            return ListAsync;
        }

        if (!IndexIds.IsId(id))
        {
            throw new CommandException(
                ExitCode.WrongUsage, $"--drop needs the name and the version of an index, such as by-customer.1, not {Shown.Quoted(id)}");
        }

        return (application, stop) => DropAsync(application, id, stop);
    }

    private GrainInspector InspectorOf(ConnectedApplication application, int? countLimit) =>
        new(new ClientKeyspace(application.Keyspace, countLimit), new(application.Name), surroundings.Time);

    private async Task<ExitCode> ListAsync(ConnectedApplication application, CancellationToken stop)
    {
        var inspector = InspectorOf(application, countLimit: null);
        var indexes = (await inspector.ObserveIndexesAsync(static one => one.KnowsWorker, stop)).ConvertAll(static one => one.Status);
        if (indexes.Count == 0)
        {
            throw new CommandException(ExitCode.KeyNotFound, "this application has no indexes. Check its name, and --keyspace");
        }

        var entries = await Task.WhenAll(indexes.Select(index => inspector.CountEntriesAsync(index.Id, stop)));
        if (application.IsJson)
        {
            foreach (var json in indexes.Zip(entries, JsonOf))
            {
                JsonLine.Write(surroundings.Out, json);
            }

            return ExitCode.Done;
        }

        string[] head = ["INDEX", "STATE", "SHARDS", "ENTRIES", "MARKS", "SILO", "PROGRESS"];
        TextTable.Write(surroundings.Out, surroundings.OutWidth, head, [.. indexes.Zip(entries, CellsOf)]);

        // Standard output keeps only the table, which scripts may parse.
        foreach (var index in indexes.Where(static one => one.Problem is not null))
        {
            surroundings.Error.WriteLine($"warning: {index.Id}: {Safe(index.Problem!)}");
        }

        return ExitCode.Done;
    }

    private async Task<ExitCode> DropAsync(ConnectedApplication application, string id, CancellationToken stop)
    {
        var inspector = InspectorOf(application, ClientKeyspace.EnoughMarks);
        if (surroundings.ErrorIsTerminal)
        {
            surroundings.Error.WriteLine($"checking for {IndexRemoval.RequiredAbsence.TotalSeconds} s that no silo declares the index");
        }

        var copies = await IndexRemoval.ObserveAsync(inspector, one => one == id || IndexIds.DeclaredOf(one) == id, stop);
        if (copies.Count == 0)
        {
            throw new CommandException(
                ExitCode.KeyNotFound, $"this application has no index '{id}' in keyspace {application.Keyspace.Name}");
        }

        if (copies.Find(static copy => copy.Worker is not null)?.Worker is { } worker)
        {
            throw new CommandException(
                ExitCode.Rejected,
                $"silo {Shown.Quoted(worker.Silo)} declares the index '{id}'. Deploy a version without it to all clusters first");
        }

        var deleted = 0L;
        foreach (var copy in copies)
        {
            deleted += await RemoveAsync(new(application.Keyspace, inspector, new(new(application.Name), copy.Id)), stop);
        }

        if (application.IsJson)
        {
            JsonLine.Write(surroundings.Out, new { Dropped = id, DeletedKeys = deleted });
        }
        else
        {
            surroundings.Out.WriteLine($"dropped {id}, and deleted its {Counted.Of(deleted, "key")}");
        }

        return ExitCode.Done;
    }
}
