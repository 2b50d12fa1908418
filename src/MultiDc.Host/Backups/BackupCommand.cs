using System.CommandLine;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;

namespace MultiDc.Host.Backups;

/// <summary><c>multidc backup create|list|verify</c></summary>
internal static partial class BackupCommand
{
    private const int MostDamageShown = 20;

    private static readonly CallerWords Words = new()
    {
        Call = "command",
        Keyspaces = "--keyspace",
        BackupId = "--backup",
        NewName = "--as",
        Overwrite = "--overwrite",
        FromSystem = "--from-system",
        AllowLowerRevisions = "--allow-lower-revisions",
        Lists = "'multidc backup list' prints",
        AddRights = static id => $"rerun the command with --only-rights --backup {id}",
        RestoreRest = static id => $"rerun the command with --overwrite --backup {id}",
        Listed = static names => string.Join(' ', names.Select(static name => $"--keyspace {name}")),
    };

    public static Command Create(Surroundings surroundings) => new("backup", "Back up keyspaces to a folder or bucket, and restore them.")
    {
        CreateCommand(surroundings),
        ListCommand(surroundings),
        VerifyCommand(surroundings),
        RestoreCommand(surroundings),
        FetchCommand(surroundings),
        KeyCommand(surroundings),
        ForgetCommand(surroundings),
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
        var folder = FolderArgument($"A folder, in which backups share unchanged data, or a backup address: {Addresses}.");
        var bucket = new BucketOptions(surroundings);
        var encryption = new Option<string?>("--encryption")
        {
            Description = "Specify 'none' to write to a backup address without an encryption key.",
        };
        encryption.AcceptOnlyFromAmong("none");
        var keyspaces = KeyspacesOption("The keyspaces to back up. Default: all.");
        var rate = RateOption("The maximum number of bytes to read per second, such as 20MB. Concurrent changes do not count toward the "
            + "limit. Default: no limit.");
        var connecting = new ConnectOptions(surroundings);
        var command = new Command(
            "create",
            "Back up keyspaces while they are in use. If the backup is interrupted, run the same command to resume it.")
        { folder, keyspaces, rate, bucket.KeyFiles, encryption, bucket.CredentialsFile };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var (place, clusterId) = (parsed.GetRequiredValue(folder), connecting.TopologyOf(parsed).ClusterId);
            var address = bucket.IsAddress(parsed, place) ? bucket.Open(parsed, place) : null;
            if (address is not null && (parsed.GetValue(bucket.KeyFiles) is [_, ..]) == (parsed.GetValue(encryption) is not null))
            {
                throw new CommandException(
                    ExitCode.WrongUsage, "specify either --key-file with a file of 'multidc backup key FILE', or --encryption none");
            }

            var backups = address is null ? Open(surroundings, place, clusterId) : null;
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
                if (backups is null)
                {
                    using var actions = new BucketActions(surroundings, address!, connecting.IsJson(parsed));
                    await actions.CreateAsync(work.Client, options, clusterId, Words, cancellationToken).ConfigureAwait(false);
                    return ExitCode.Done;
                }

                var created = await AwaitAsync(backups.CreateAsync(work.Client, options, cancellationToken), progress)
                    .ConfigureAwait(false);
                ReportOf(surroundings, connecting.IsJson(parsed)).Created(backups.Path, created);
                return ExitCode.Done;
            };
        });
    }

    private static Command ListCommand(Surroundings surroundings)
    {
        var (folder, json, bucket) = (PlaceArgument(), JsonOption(), new BucketOptions(surroundings));
        var command = new Command("list",
            "List the complete backups in a folder, or the restore points and gaps at a backup address, oldest first.")
        {
            folder, json, bucket.KeyFiles, bucket.CredentialsFile,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetRequiredValue(folder) is var place && bucket.IsAddress(parsed, place))
            {
                using var actions = new BucketActions(surroundings, bucket.Open(parsed, place), parsed.GetValue(json));
                await actions.ListAsync(cancellationToken).ConfigureAwait(false);
                return (int)ExitCode.Done;
            }

            var backups = Open(surroundings, parsed.GetRequiredValue(folder));
            var (report, exitCode) = (ReportOf(surroundings, parsed.GetValue(json)), ExitCode.Done);
            var readable = new List<BackupInfo>();
            foreach (var id in backups.ListIds())
            {
                try
                {
                    readable.Add(backups.GetInfo(id));
                }
                catch (BackupException exception)
                {
                    surroundings.Error.WriteLine($"multidc: {exception.Message}");
                    exitCode = ExitCode.StoreDamaged;
                }
            }

            var isShared = readable.Exists(backup => backup.ClusterId != readable[0].ClusterId);
            readable.ForEach(backup => report.Listed(backup, namesSystem: isShared));
            return (int)exitCode;
        });
        return command;
    }

    private static Command VerifyCommand(Surroundings surroundings)
    {
        var (folder, id, json, bucket) = (PlaceArgument(), IdOption(), JsonOption(), new BucketOptions(surroundings));
        var keyspaces = KeyspacesOption("The keyspaces to verify at a backup address. Default: all.");
        var command = new Command("verify", "Read a whole backup and report any damage. Exits with code 7 if the backup is damaged.")
        {
            folder, id, json, keyspaces, bucket.At, bucket.System, bucket.KeyFiles, bucket.CredentialsFile,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetRequiredValue(folder) is var place && bucket.IsAddress(parsed, place))
            {
                using var actions = new BucketActions(surroundings, bucket.Open(parsed, place), parsed.GetValue(json));
                var query = bucket.QueryOf(parsed, NullIfNone(parsed.GetValue(keyspaces)), parsed.GetValue(id));
                await actions.VerifyAsync(query, cancellationToken).ConfigureAwait(false);
                return (int)ExitCode.Done;
            }

            if (parsed.GetResult(keyspaces) is not null)
            {
                throw new CommandException(ExitCode.WrongUsage,
                    "a folder backup is always verified as a whole, so --keyspace cannot be used");
            }

            var (backups, progress) = (Open(surroundings, parsed.GetRequiredValue(folder)), new ProgressLine(surroundings));
            var verified = await AwaitAsync(backups.VerifyAsync(parsed.GetValue(id), progress, cancellationToken), progress)
                .ConfigureAwait(false);
            ReportOf(surroundings, parsed.GetValue(json)).Verified(verified);
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static BackupRepository Open(Surroundings surroundings, string path, string clusterId = "") =>
        Backup.Stores.BackupAddress.IsUrl(path) ? throw new CommandException(ExitCode.WrongUsage,
            "specify a folder here, not a backup address")
        : path.Length > 0 ? new(path, surroundings.Time) { Words = Words, AssumedClusterId = clusterId }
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

    private static Argument<string> PlaceArgument() => FolderArgument($"A folder or a backup address: {Addresses}.");

    private static Argument<string> FolderArgument(string description) => new("FOLDER") { Description = description };

    private static Option<string[]?> KeyspacesOption(string description) =>
        new("--keyspace", "-k") { Description = description, HelpName = "name" };

    private static Option<string?> IdOption() => new("--backup")
    {
        Description = "The id of the backup, as shown by 'multidc backup list'. For a backup address, the id that a restore has printed, "
            + "which takes precedence over --at. Default: the newest.",
        HelpName = "id",
    };

    private static Option<bool> JsonOption() => new("--json") { Description = "Print the output as JSON, one object per line." };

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

            result.AddError($"--max-rate: '{result.Tokens[0].Value}' is not a number of bytes, such as 20MB");
            return null;
        },
    };
}
