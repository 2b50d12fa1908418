using System.CommandLine;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;

namespace MultiDc.Host.Backups;

/// <summary><c>multidc backup create|list|verify|restore</c></summary>
internal static class BackupCommand
{
    private const int MostDamageShown = 20;

    private static readonly CallerWords Words = new()
    {
        Call = "command",
        Keyspaces = "--keyspace",
        BackupId = "--backup",
        NewName = "--as",
        Overwrite = "--overwrite",
        AllowLowerRevisions = "--allow-lower-revisions",
        Lists = "'multidc backup list' prints",
        AddRights = static id => $"repeat the command with --only-rights --backup {id}",
        RestoreRest = static id => $"repeat the command with --overwrite --backup {id}",
        Listed = static names => string.Join(' ', names.Select(static name => $"--keyspace {name}")),
    };

    public static Command Create(Surroundings surroundings) => new("backup", "Back up keyspaces to a folder, and restore them.")
    {
        CreateCommand(surroundings),
        ListCommand(surroundings),
        VerifyCommand(surroundings),
        RestoreCommand(surroundings),
    };

    public static ExitCode ExitCodeOf(BackupError error) => error switch
    {
        BackupError.InvalidArgument => ExitCode.WrongUsage,
        BackupError.Rejected => ExitCode.Rejected,
        BackupError.Unavailable => ExitCode.Unavailable,
        BackupError.UnknownOutcome => ExitCode.UnknownOutcome,
        BackupError.Damaged => ExitCode.StoreDamaged,
        BackupError.FolderUnusable => ExitCode.DataFolderUnusable,
        _ => ExitCode.InternalError,
    };

    private static Command CreateCommand(Surroundings surroundings)
    {
        var folder = FolderArgument("The folder. Backups in the same folder share what has not changed.");
        var keyspaces = KeyspacesOption("The keyspaces. Default: all.");
        var rate = RateOption("How many bytes to read per second, such as 20MB. Changes meanwhile come on top. Default: no limit.");
        var connecting = new ConnectOptions(surroundings);
        var command = new Command(
            "create",
            "Back up keyspaces while they are used. If the command is ended before it is done, the same command goes on from there.")
        { folder, keyspaces, rate };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var backups = Open(surroundings, parsed.GetRequiredValue(folder), connecting.TopologyOf(parsed).ClusterId);
            return async (work, cancellationToken) =>
            {
                var progress = new ProgressLine(surroundings);
                var options = new BackupOptions
                {
                    Keyspaces = NullIfNone(parsed.GetValue(keyspaces)),
                    MaxBytesPerSecond = parsed.GetValue(rate),
                    RequestTimeout = work.Timeout,
                    Progress = progress,
                    OnNotice = progress.Notice,
                };
                var created = await AwaitAsync(backups.CreateAsync(work.Client, options, cancellationToken), progress)
                    .ConfigureAwait(false);
                ReportOf(surroundings, connecting.IsJson(parsed)).Created(backups.Path, created);
                return ExitCode.Done;
            };
        });
    }

    private static Command ListCommand(Surroundings surroundings)
    {
        var (folder, json) = (FolderArgument("The folder."), JsonOption());
        var command = new Command("list", "Print the backups in a folder, oldest first. Only complete ones are shown.") { folder, json };
        command.SetAction(parsed =>
        {
            var backups = Open(surroundings, parsed.GetRequiredValue(folder));
            var (report, exitCode) = (ReportOf(surroundings, parsed.GetValue(json)), ExitCode.Done);
            foreach (var id in backups.ListIds())
            {
                try
                {
                    report.Listed(backups.GetInfo(id));
                }
                catch (BackupException exception)
                {
                    surroundings.Error.WriteLine($"multidc: {exception.Message}");
                    exitCode = ExitCode.StoreDamaged;
                }
            }

            return (int)exitCode;
        });
        return command;
    }

    private static Command VerifyCommand(Surroundings surroundings)
    {
        var (folder, id, json) = (FolderArgument("The folder."), IdOption(), JsonOption());
        var command = new Command("verify", "Read a whole backup, and print where it is damaged. Ends with 7 if it is.")
        {
            folder, id, json,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (backups, progress) = (Open(surroundings, parsed.GetRequiredValue(folder)), new ProgressLine(surroundings));
            var verified = await AwaitAsync(backups.VerifyAsync(parsed.GetValue(id), progress, cancellationToken), progress)
                .ConfigureAwait(false);
            ReportOf(surroundings, parsed.GetValue(json)).Verified(verified);
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Command RestoreCommand(Surroundings surroundings)
    {
        var (folder, id) = (FolderArgument("The folder."), IdOption());
        var keyspaces = KeyspacesOption("The keyspaces to restore. Default: all of the backup.");
        var name = new Option<string?>("--as")
        {
            Description = "Another name for the keyspace, if only one is restored.",
            HelpName = "name",
        };
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "Restore into keyspaces that have keys: these get the values of the backup, and keys that the backup does not "
                + "have are deleted, for good.",
        };
        var allowLower = new Option<bool>(Words.AllowLowerRevisions)
        {
            Description = "Do not replace a keyspace whose revisions are smaller than those of the backup. Fencing tokens then go back.",
        };
        var onlyRights = new Option<bool>("--only-rights")
        {
            Description = "Restore no keys, but add the roles of users that the backup has and the system lacks.",
        };
        var rate = RateOption("How many bytes to write per second, such as 20MB. Default: no limit.");
        var connecting = new ConnectOptions(surroundings);
        var command = new Command(
            "restore",
            "Write keyspaces of a backup to a running system. Keyspaces that do not exist are created with their settings. The backup is "
            + "checked first. After an interruption, the same command goes on.")
        { folder, id, keyspaces, name, overwrite, allowLower, onlyRights, rate };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var backups = Open(surroundings, parsed.GetRequiredValue(folder));
            var wanted = new RestoreOptions
            {
                BackupId = parsed.GetValue(id),
                Keyspaces = NullIfNone(parsed.GetValue(keyspaces)),
                NewName = parsed.GetValue(name),
                Overwrite = parsed.GetValue(overwrite),
                AllowLowerRevisions = parsed.GetValue(allowLower),
                CheckpointFolder = LoadCheckpoint.FolderOf(surroundings.Variable, "restores"),
                MaxBytesPerSecond = parsed.GetValue(rate),
            };
            var chosenId = backups.Choose(wanted).Manifest.Id;
            if (parsed.GetValue(onlyRights) && wanted is { Keyspaces: not null } or { NewName: not null })
            {
                throw new CommandException(ExitCode.WrongUsage, $"{onlyRights.Name} goes with neither --keyspace nor --as");
            }

            return async (work, cancellationToken) =>
            {
                var progress = new ProgressLine(surroundings) { IsLogged = true };
                var options = wanted with
                {
                    BackupId = chosenId,
                    RequestTimeout = work.Timeout,
                    Progress = progress,
                    OnNotice = progress.Notice,
                    OnRestored = restored =>
                    {
                        progress.End();
                        ReportOf(surroundings, connecting.IsJson(parsed)).Restored(chosenId, restored);
                    },
                };
                var restoring = parsed.GetValue(onlyRights)
                    ? backups.RestoreRightsAsync(work.Client, options, cancellationToken)
                    : backups.RestoreAsync(work.Client, options, cancellationToken);
                await AwaitAsync(restoring, progress).ConfigureAwait(false);
                return ExitCode.Done;
            };
        });
    }

    private static BackupRepository Open(Surroundings surroundings, string path, string clusterId = "") => path.Length > 0
        ? new(path, surroundings.Time) { Words = Words, AssumedClusterId = clusterId }
        : throw new CommandException(ExitCode.DataFolderUnusable, "the name of the folder is empty");

    /// <summary>Ends the line of progress afterwards, and prints where the backup is damaged.</summary>
    private static async Task<T> AwaitAsync<T>(Task<T> work, ProgressLine progress)
    {
        try
        {
            return await work.ConfigureAwait(false);
        }
        catch (BackupException exception)
        {
            foreach (var damage in exception.Damage.Take(MostDamageShown))
            {
                progress.Notice(damage);
            }

            throw;
        }
        catch (InterruptedException exception)
        {
            throw new CommandException(ExitCode.Cancelled, exception.Message, exception);
        }
        finally
        {
            progress.End();
        }
    }

    private static string[]? NullIfNone(string[]? names) => names is { Length: > 0 } ? names : null;

    private static BackupReport ReportOf(Surroundings surroundings, bool json) => new(surroundings.Out, json);

    private static Argument<string> FolderArgument(string description) => new("FOLDER") { Description = description };

    private static Option<string[]?> KeyspacesOption(string description) =>
        new("--keyspace", "-k") { Description = description, HelpName = "name" };

    private static Option<string?> IdOption() => new("--backup")
    {
        Description = "The backup, as 'multidc backup list' prints it. Default: the newest.",
        HelpName = "id",
    };

    private static Option<bool> JsonOption() => new("--json") { Description = "Answer with one JSON object per line." };

    private static Option<long?> RateOption(string description) => new("--max-rate")
    {
        Description = description,
        HelpName = "bytes",
        CustomParser = static result =>
        {
            if (ByteCount.TryParse(result.Tokens[0].Value, out var bytes) && bytes > 0)
            {
                return bytes;
            }

            result.AddError($"--max-rate: '{result.Tokens[0].Value}' is no number of bytes, such as 20MB");
            return null;
        },
    };
}
