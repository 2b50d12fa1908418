using System.CommandLine;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.Backups;
using MultiDc.Host.Stores;
using MultiDc.Storage;
using MultiDc.Storage.Postgres;
using Npgsql;

namespace MultiDc.Host.Salvage;

/// <summary><c>multidc store salvage FOLDER --out FILE</c></summary>
internal static class SalvageCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var folder = new Argument<string?>("FOLDER")
        {
            Description = "The data folder (MultiDc:DataFolder) of a stopped silo.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var postgres = new Option<string?>("--postgres")
        {
            Description = "Read this database (Silo:Postgres) instead of a folder. The password can be in the variable PGPASSWORD.",
            HelpName = "connection",
        };
        var file = new Option<string>("--out", "-o") { Description = "The file to create.", HelpName = "file", Required = true };
        var json = StoreCommand.JsonOption();
        var command = new Command(
            "salvage",
            "Extract all keys from a store, for disaster recovery. Pass the resulting file to 'multidc backup assemble'. If part of the "
            + "store is damaged, the file contains the rest and the command exits with code 7. See docs/operate/disaster.md.")
        { folder, postgres, file, json };
        command.SetAction((parsed, cancellationToken) => Task.Run(
            async () =>
            {
                var (path, source) = (parsed.GetRequiredValue(file), parsed.GetValue(folder));
                var salvaged = await SalvageAsync(source, parsed.GetValue(postgres), path, new(surroundings), cancellationToken)
                    .ConfigureAwait(false);
                return (int)Tell(surroundings, salvaged, path, parsed.GetValue(json));
            },
            CancellationToken.None));
        return command;
    }

    private static async Task<SalvagedStore> SalvageAsync(
        string? folder, string? postgres, string path, ProgressLine progress, CancellationToken cancellationToken)
    {
        if (DescribeWrongUsage(folder, postgres, path) is { } wrong)
        {
            throw new CommandException(ExitCode.WrongUsage, wrong);
        }

        try
        {
            using var store = folder is null ? OpenDatabase(postgres!) : StoreInspection.OpenUpToDamage(folder);
            using var file = new SalvageWriter(path);
            return await new StoreSalvage(store, file, progress, cancellationToken).RunAsync().ConfigureAwait(false);
        }
        catch (StoreCorruptedException exception)
        {
            throw new CommandException(ExitCode.StoreDamaged, $"nothing was salvaged: {exception.Message}", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or NpgsqlException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"nothing was salvaged: {exception.Message}", exception);
        }
        finally
        {
            progress.End();
        }
    }

    private static string? DescribeWrongUsage(string? folder, string? postgres, string path) =>
        string.IsNullOrEmpty(folder) == (postgres is null) || folder is "" ? "name either a data folder or --postgres"
        : path.Length == 0 || Path.Exists(path) ? $"--out: {Shown.Quoted(path)} is not the name of a new file"
        : folder is not null && Path.GetDirectoryName(Path.GetFullPath(path)) == Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder))
            ? "--out: name a file outside of the data folder, which must stay as it is"
        : null;

    private static IStoppedStore OpenDatabase(string connection)
    {
        try
        {
            return PostgresInspection.Open(connection);
        }
        catch (ArgumentException exception)
        {
            throw new CommandException(ExitCode.WrongUsage, "--postgres needs a connection string: Host=...;Database=...", exception);
        }
    }

    private static ExitCode Tell(Surroundings surroundings, SalvagedStore store, string file, bool json)
    {
        var copies = store.Replicas.Count(static replica => replica.Kind == SalvagedKind.Copy);
        var keys = store.Replicas.Sum(static replica => replica.Keys.Count);
        var damaged = store.Replicas.Where(static replica => replica.Damage is not null).ToArray();
        if (json)
        {
            JsonLine.Write(surroundings.Out, new
            {
                store.ClusterId, store.StoreId, Replicas = store.Replicas.Count, Copies = copies, Keys = keys, Damaged = damaged.Length,
            });
        }
        else
        {
            surroundings.Out.WriteLine(
                $"salvaged {Counted.Of(keys, "key")} from {copies} of {Counted.Of(store.Replicas.Count, "replica")} of cluster "
                + $"{store.ClusterId} into {file}");
        }

        foreach (var replica in damaged)
        {
            var taken = replica.Kind == SalvagedKind.Copy ? $"is salvaged only up to entry {replica.LastIndex}" : "is left out";
            surroundings.Error.WriteLine($"multidc: {replica.Name} {taken}: {replica.Damage}");
        }

        return damaged.Length == 0 ? ExitCode.Done : ExitCode.StoreDamaged;
    }
}
