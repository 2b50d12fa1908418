using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.Shell;
using MultiDc.Storage;

namespace MultiDc.Host.Stores;

/// <summary><c>multidc store export FOLDER</c></summary>
internal static class StoreExportCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var folder = StoreCommand.FolderArgument();
        var replica = new Option<string[]>("--replica")
        {
            Description = "Export only this replica, specified as keyspace/shard@datacenter. Can be specified more than once. Default: all "
                + "replicas and the store's records.",
            HelpName = "name",
        };
        var log = new Option<bool>("--log") { Description = "Export only the logs. Combine with --state to export both." };
        var state = new Option<bool>("--state")
        {
            Description = "Export only the state of each replica, with its whole log applied. Combine with --log to export both.",
        };
        var file = new Option<string?>("--out", "-o") { Description = "Write to this new file instead of standard output.", HelpName = "file" };
        var command = new Command(
            "export",
            "Print the store as NDJSON: its records, and the log and state of each replica. infra/README.md describes the format.")
        { folder, replica, log, state, file };
        command.Inspecting(folder, (parsed, store, cancellationToken) =>
        {
            var onlyOne = parsed.GetValue(log) != parsed.GetValue(state);
            var export = new StoreExport(store, !onlyOne || parsed.GetValue(log), !onlyOne || parsed.GetValue(state), cancellationToken);
            var names = Chosen(store, parsed.GetValue(replica) ?? []);
            using var output = parsed.GetValue(file) is { } path ? Create(path) : null;
            var problems = export.Write(output ?? surroundings.Out, names);
            foreach (var problem in problems)
            {
                surroundings.Error.WriteLine($"multidc: {problem}");
            }

            return problems.Count == 0 ? ExitCode.Done : ExitCode.StoreDamaged;
        });
        return command;
    }

    /// <summary>Returns null for all replicas.</summary>
    private static IReadOnlyList<ReplicaName>? Chosen(StoreInspection store, string[] names)
    {
        if (names.Length == 0)
        {
            return null;
        }

        var known = store.ListReplicas();
        return names.FirstOrDefault(name => !known.Contains(new(name))) is { } unknown
            ? throw new CommandException(ExitCode.WrongUsage, $"the store has no replica '{unknown}'; 'multidc store info {store.Folder}' lists them")
            : [.. names.Distinct().Select(static name => new ReplicaName(name))];
    }

    private static StreamWriter Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        try
        {
            return new(new OutputStream(PrivateFile.Open(path, options), path), bufferSize: 64 * 1024);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.WrongUsage, $"--out: {path} cannot be created: {exception.Message}", exception);
        }
    }
}
