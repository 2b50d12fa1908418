using System.CommandLine;
using System.Text;
using MultiDc.Backup;
using MultiDc.Backup.Undelete;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Backups;

/// <summary><c>multidc backup restore</c></summary>
internal static partial class BackupCommand
{
    private static Command RestoreCommand(Surroundings surroundings)
    {
        var (folder, id, bucket) = (PlaceArgument(), IdOption(), new BucketOptions(surroundings));
        var workFolder = new Option<string?>("--work-folder")
        {
            Description =
                "The folder that temporarily holds the unencrypted data during a restore from a backup address. Default: next to the "
                + "checkpoints.",
            HelpName = "folder",
        };
        var keyspaces = KeyspacesOption("The keyspaces to restore. Default: all keyspaces in the backup.");
        var name = new Option<string?>("--as")
        {
            Description = "Restore the keyspace under this name. Applies only when you restore a single keyspace.",
            HelpName = "name",
        };
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "Allow restoring into keyspaces that are not empty. Existing values are overwritten, and keys that are not in "
                + "the backup are permanently deleted.",
        };
        var fromSystem = new Option<string?>(Words.FromSystem)
        {
            Description = "The ClusterId that the backup must have. The backup of another system changes live keys or permissions only "
                + "with this option, even if both systems have the same ClusterId.",
            HelpName = "cluster-id",
        };
        var allowLower = new Option<bool>(Words.AllowLowerRevisions)
        {
            Description = "Keep a keyspace whose revisions are lower than the backup's, instead of replacing it. Fencing tokens will then "
                + "decrease.",
        };
        var onlyRights = new Option<bool>("--only-rights")
        {
            Description = "Restore only permissions: add the user roles that are in the backup but missing from the system.",
        };
        var missingOnly = new Option<bool>("--missing-only")
        {
            Description = "Undo a delete: restore only the keys that one live keyspace lacks. Existing keys are never changed, and locks "
                + "are not restored.",
        };
        var prefix = new Option<string?>("--prefix", "-p")
        {
            Description = "With --missing-only, restore only the keys that begin with this prefix. To name a grain, use --grain instead. "
                + "Default: all keys.",
            HelpName = "prefix",
        };
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "With --missing-only or --grain, list the keys that would change, and write nothing.",
        };
        var allReminders = new Option<bool>("--all-reminders")
        {
            Description = "With --missing-only, also restore the reminders of grains whose state has changed since the backup.",
        };
        var rollback = new GrainRollbackOptions();
        var rate = RateOption("The maximum number of bytes to write per second, such as 20MB. Default: no limit.");
        var connecting = new ConnectOptions(surroundings);
        var command = new Command(
            "restore",
            "Restore keyspaces from a backup into a running system. The backup is verified first, and missing keyspaces are created with "
            + "their original settings. If the restore is interrupted, run the same command to resume it. If that would choose another "
            + "backup, it is refused, and prints the --backup option to add.")
        {
            folder, id, keyspaces, name, missingOnly, prefix, allReminders, rollback.Grain, rollback.Application, rollback.KeyType, dryRun,
            overwrite, allowLower, onlyRights, rate, bucket.At, bucket.System, fromSystem, bucket.KeyFiles, bucket.CredentialsFile,
            workFolder,
        };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var place = parsed.GetRequiredValue(folder);
            var wanted = new RestoreOptions
            {
                BackupId = parsed.GetValue(id),
                Keyspaces = NullIfNone(parsed.GetValue(keyspaces)),
                FromSystem = parsed.GetValue(fromSystem),
                NewName = parsed.GetValue(name),
                Overwrite = parsed.GetValue(overwrite),
                AllowLowerRevisions = parsed.GetValue(allowLower),
                CheckpointFolder = LoadCheckpoint.FolderOf(surroundings.Variable, "restores"),
                MaxBytesPerSecond = parsed.GetValue(rate),
            };
            if (parsed.GetValue(onlyRights) && wanted is { Keyspaces: not null } or { NewName: not null })
            {
                throw new CommandException(ExitCode.WrongUsage, $"{onlyRights.Name} cannot be combined with --keyspace or --as");
            }

            var grain = rollback.Parse(parsed, parsed.GetValue(dryRun));
            if (grain is not null && Array.Find([overwrite, allowLower, onlyRights], one => parsed.GetValue(one)) is { } mode)
            {
                throw new CommandException(ExitCode.WrongUsage, $"{rollback.Grain.Name} cannot be combined with {mode.Name}");
            }

            if (!parsed.GetValue(missingOnly) && (parsed.GetValue(prefix) is not null || (parsed.GetValue(dryRun) && grain is null)))
            {
                throw new CommandException(ExitCode.WrongUsage, $"{prefix.Name} and {dryRun.Name} require {missingOnly.Name}");
            }

            if (grain is not null && parsed.GetValue(prefix) is not null)
            {
                throw new CommandException(ExitCode.WrongUsage, $"{rollback.Grain.Name} cannot be combined with {prefix.Name}");
            }

            if (!parsed.GetValue(missingOnly) && parsed.GetValue(allReminders))
            {
                throw new CommandException(ExitCode.WrongUsage, $"{allReminders.Name} requires {missingOnly.Name}");
            }

            if (parsed.GetValue(missingOnly) && Array.Find([overwrite, allowLower, onlyRights], one => parsed.GetValue(one)) is { } other)
            {
                throw new CommandException(ExitCode.WrongUsage, $"{missingOnly.Name} cannot be combined with {other.Name}");
            }

            if (!bucket.IsAddress(parsed, place))
            {
                var local = Open(surroundings, place, connecting.TopologyOf(parsed).ClusterId);
                var chosen = local.Choose(wanted).Manifest;
                return async (work, cancellationToken) =>
                {
                    var options = wanted with { RequestTimeout = work.Timeout, OnNotice = new ProgressLine(surroundings).Notice };
                    await local.CheckSystemAsync(work.Client, options, chosen, cancellationToken).ConfigureAwait(false);
                    return await RestoreAsync(local, chosen.Id, work, cancellationToken).ConfigureAwait(false);
                };
            }

            var (address, query) = (bucket.Open(parsed, place), bucket.QueryOf(parsed, parsed.GetValue(keyspaces), wanted.BackupId));
            return async (work, cancellationToken) =>
            {
                using var actions = new BucketActions(surroundings, address, false);
                using var fetched = new FetchedFolder(
                    parsed.GetValue(workFolder) ?? wanted.CheckpointFolder ?? surroundings.WorkingFolder,
                    $"{address.Address} {string.Join(',', query.Keyspaces ?? [])} {wanted.NewName}");
                var needsName = wanted.FromSystem is null && (wanted.Overwrite || parsed.GetValue(missingOnly) || grain is not null);
                var target = await actions.FindTargetAsync(work.Client, work.Timeout, needsName, cancellationToken)
                    .ConfigureAwait(false);
                var targeted = query with
                {
                    Target = target,
                    IsForRights = parsed.GetValue(onlyRights),
                    IsForSomeKeys = parsed.GetValue(missingOnly) || grain is not null,
                };
                var manifest = await actions.FetchAsync(targeted, fetched.Path, cancellationToken).ConfigureAwait(false);

                // A system's id names it too.
                wanted = query.System is null ? wanted : wanted with { FromSystem = wanted.FromSystem ?? manifest.ClusterId };
                return await RestoreAsync(Open(surroundings, fetched.Path), manifest.Id, work, cancellationToken).ConfigureAwait(false);
            };

            async Task<ExitCode> RestoreAsync(
                BackupRepository backups, string chosenId, ClientWork work, CancellationToken cancellationToken)
            {
                var progress = new ProgressLine(surroundings) { IsLogged = true };
                var options = wanted with
                {
                    BackupId = chosenId,
                    IsBackupIdImplied = wanted.BackupId is null,
                    RequestTimeout = work.Timeout,
                    Progress = progress,
                    OnNotice = progress.Notice,
                    OnRestored = restored =>
                    {
                        progress.End();
                        ReportOf(surroundings, connecting.IsJson(parsed)).Restored(chosenId, restored);
                    },
                };
                if (parsed.GetValue(missingOnly))
                {
                    var start = await ChoosePrefixAsync(grain, parsed.GetValue(prefix) ?? "", ReadKeyTypesAsync).ConfigureAwait(false);
                    return await RestoreMissingAsync(backups, options, start, work, progress, cancellationToken)
                        .ConfigureAwait(false);
                }

                if (grain is not null)
                {
                    var request = grain.Resolve(await ReadKeyTypesAsync(grain.Application).ConfigureAwait(false));
                    var result = await AwaitAsync(backups.RollBackGrainAsync(work.Client, options, request, cancellationToken), progress)
                        .ConfigureAwait(false);
                    GrainRollbackOptions.Report(surroundings.Out, connecting.IsJson(parsed), chosenId, request, result);
                    return ExitCode.Done;
                }

                var restoring = parsed.GetValue(onlyRights)
                    ? backups.RestoreRightsAsync(work.Client, options, cancellationToken)
                    : backups.RestoreAsync(work.Client, options, cancellationToken);
                await AwaitAsync(restoring, progress).ConfigureAwait(false);
                return ExitCode.Done;

                Task<GrainKeyTypes> ReadKeyTypesAsync(string application) =>
                    backups.ReadKeyTypesAsync(work.Client, options, application, cancellationToken);
            }

            async Task<ExitCode> RestoreMissingAsync(
                BackupRepository backups, RestoreOptions options, string start, ClientWork work, ProgressLine progress,
                CancellationToken cancellationToken)
            {
                var report = new MissingKeysReport(surroundings.Out, connecting.IsJson(parsed));
                var isDryRun = parsed.GetValue(dryRun);
                var request = new MissingKeysRequest(Encoding.UTF8.GetBytes(start), isDryRun ? List : null)
                {
                    AllReminders = parsed.GetValue(allReminders),
                };
                var result = await AwaitAsync(backups.RestoreMissingAsync(work.Client, options, request, cancellationToken), progress)
                    .ConfigureAwait(false);
                report.Summary(options.BackupId!, result, isDryRun);
                if (result.Doubtful > 0)
                {
                    throw new CommandException(
                        ExitCode.Rejected, "the restore may have brought back keys that a client deleted meanwhile. Check the keys above");
                }

                return result.Incomplete == 0 ? ExitCode.Done : throw new CommandException(
                    ExitCode.Rejected, "some grain states are incomplete. Rerun the command, if necessary with an earlier backup or time");

                void List(ReadOnlyMemory<byte> key)
                {
                    progress.End();
                    report.Key(key);
                }
            }
        });
    }

    // A prefix is part of a stored key, where the number 66 is 42. Whoever has typed 42 there may have meant another grain.
    private static async Task<string> ChoosePrefixAsync(
        GrainToRollBack? grain, string prefix, Func<string, Task<GrainKeyTypes>> readKeyTypes)
    {
        if (grain is not null)
        {
            return grain.Resolve(await readKeyTypes(grain.Application).ConfigureAwait(false)).States;
        }

        if (prefix.Split('/') is not [var application, "state", ['{', ..] type, [.., '}'] key, ..]
            || ApplicationKeys.GrainOf($"{type}/{key}") is not { } stored)
        {
            return prefix;
        }

        var types = await readKeyTypes(application).ConfigureAwait(false);
        if (types.Read($"{stored}") is [var typed] && typed.Grain != stored)
        {
            throw new CommandException(
                ExitCode.WrongUsage,
                $"the prefix has the keys of grain {Shown.Quoted(types.Show(stored))}, not of {Shown.Quoted($"{stored}")}, because Orleans "
                    + $"stores numbers as hexadecimal. Name the grain with --application {application} and --grain. Nothing was changed");
        }

        return prefix;
    }
}
