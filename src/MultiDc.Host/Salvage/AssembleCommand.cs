using System.CommandLine;
using System.Text;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.Host.Backups;
using MultiDc.Host.Stores;

namespace MultiDc.Host.Salvage;

/// <summary><c>multidc backup assemble FOLDER FILE...</c></summary>
internal static class AssembleCommand
{
    /// <summary>Adds the command to <c>multidc backup</c>.</summary>
    public static Command AddTo(Command backup, Surroundings surroundings)
    {
        var folder = new Argument<string>("FOLDER") { Description = "The folder to write the backup to." };
        var files = new Argument<string[]>("FILE")
        {
            Description = "The files written by 'multidc store salvage', one for each surviving store.",
            Arity = ArgumentArity.OneOrMore,
        };
        var incomplete = new Option<bool>("--incomplete")
        {
            Description = "Write the backup even if shards have no surviving copy, or only a damaged or outdated one.",
        };
        var json = StoreCommand.JsonOption();
        var command = new Command(
            "assemble",
            "Build a backup from salvaged stores, for disaster recovery. Prints the last recovered log entry of each shard. If a shard has "
            + "no usable copy, the command writes nothing and exits with code 7. See docs/operate/disaster.md.")
        { folder, files, incomplete, json };
        command.SetAction((parsed, cancellationToken) => Task.Run(
            () =>
            {
                var target = new BackupFolder(parsed.GetRequiredValue(folder));
                var report = Assemble(surroundings, target, parsed.GetRequiredValue(files), parsed.GetValue(incomplete), cancellationToken);
                (parsed.GetValue(json) ? report.WriteJson : (Action<TextWriter>)report.WriteText)(surroundings.Out);
                return (int)ExitCode.Done;
            },
            CancellationToken.None));
        backup.Add(command);
        return backup;
    }

    private static SalvageReport Assemble(
        Surroundings surroundings, BackupFolder folder, string[] paths, bool mayBeIncomplete, CancellationToken cancellationToken)
    {
        var (files, progress) = (new Dictionary<string, SalvageFile>(StringComparer.Ordinal), new ProgressLine(surroundings));
        try
        {
            foreach (var path in paths.Distinct())
            {
                files.Add(path, File.Exists(path) ? SalvageFile.Open(path) : throw new CommandException(
                    ExitCode.DataFolderUnusable, $"there is no file '{path}'. 'multidc store salvage' makes one from a data folder"));
            }

            var clusterId = ClusterOf(files.Values);
            var plan = new SalvagePlan(files.ToDictionary(static file => file.Key, static file => file.Value.Store));
            RequireEnough(plan, mayBeIncomplete, surroundings.Error);
            using var opened = folder.Open();
            var backup = new BackupAssembly(folder, files, progress, cancellationToken).Run(plan, clusterId, surroundings.Time);
            var report = new SalvageReport(plan, backup);

            // First the report, so that no such backup is without one.
            using var text = new StringWriter();
            report.WriteText(text);
            BackupFolder.WriteWhole(Path.ChangeExtension(folder.ManifestOf(backup.Id), "txt"), Encoding.UTF8.GetBytes(text.ToString()));
            backup.Write(folder);
            return report;
        }
        catch (Exception exception) when (exception is BackupDamagedException or FormatException)
        {
            throw new CommandException(ExitCode.StoreDamaged, $"no backup was written: {exception.Message}", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"no backup was written: {exception.Message}", exception);
        }
        finally
        {
            progress.End();
            foreach (var file in files.Values)
            {
                file.Dispose();
            }
        }
    }

    private static string ClusterOf(IEnumerable<SalvageFile> files) => files.DistinctBy(static f => f.Store.ClusterId).ToArray() switch
    {
        [var one] => one.Store.ClusterId,
        var several => throw new CommandException(
            ExitCode.WrongUsage,
            "the files belong to different "
            + "systems: " + string.Join(", ", several.Select(static f => $"{f.Path} of '{f.Store.ClusterId}'"))),
    };

    private static void RequireEnough(SalvagePlan plan, bool mayBeIncomplete, TextWriter error)
    {
        foreach (var gap in plan.Gaps)
        {
            error.WriteLine($"multidc: {gap}");
        }

        if (plan.Keyspaces.Count == 0)
        {
            throw new CommandException(ExitCode.StoreDamaged, "no backup was written: the files have no copy of any shard");
        }

        if (plan.Gaps.Count > 0 && !mayBeIncomplete)
        {
            throw new CommandException(
                ExitCode.StoreDamaged,
                "no backup was written. Salvage the stores of the other silos, and name their files too. If there are none, --incomplete "
                + "writes what is left");
        }
    }
}
