using System.Globalization;
using System.Text.Json;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Makes a backup: copies all keyspaces, chooses one instant for all their shards, waits until all changes up to there are copied too,
/// and puts the parts together.
/// </summary>
/// <param name="work">What all keyspaces share.</param>
/// <param name="clusterId">The name of the system.</param>
/// <param name="ring">The version of the system's ring.</param>
internal sealed class BackupCreation(BackupWork work, string clusterId, RingVersion ring)
{
    // If silos forget the changes of a keyspace again and again, more attempts would not help.
    private const int MostBeginnings = 4;

    private const int LeasesAtOnce = 16;

    private readonly TimeProvider time = work.Time;
    private readonly Dictionary<string, KeyspaceCopy> copies = new(StringComparer.Ordinal);
    private readonly Dictionary<string, KeyspaceBackup> registers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> beginnings = new(StringComparer.Ordinal);
    private DateTimeOffset registersReadAt;

    /// <summary>See <see cref="BackupManifest.Access"/>.</summary>
    public IReadOnlyList<Access.AccessRole>? Roles { get; init; }

    /// <summary>See <see cref="BackupManifest.Identity"/>.</summary>
    public ulong? Identity { get; init; }

    private string PlanFile => Path.Combine(work.Folder.Unfinished, "plan.json");

    /// <summary>Returns the backup, and how many of its bytes the folder did not have before.</summary>
    public async Task<(BackupManifest Manifest, long AddedBytes)> RunAsync(
        IEnumerable<KeyspaceDescriptor> chosen, CancellationToken cancellationToken)
    {
        var keyspaces = chosen.ToList();
        var startedAt = Begin();
        try
        {
            var moment = await CopyAsync(keyspaces, cancellationToken).ConfigureAwait(false);
            var completed = new List<KeyspaceBackup>();
            foreach (var keyspace in keyspaces)
            {
                completed.Add(keyspace.HasRegisters ? registers[keyspace.Name]
                    : await CompleteAsync(keyspace, moment.Revisions[keyspace.Name], cancellationToken).ConfigureAwait(false));
            }

            // Each register is read at a moment of its own, after that of the shards.
            var isExact = !keyspaces.Exists(static keyspace => keyspace.HasRegisters);
            var to = isExact ? moment.At : registersReadAt;
            var manifest = new BackupManifest(
                BackupIds.Next(work.Folder.List(), to), clusterId, startedAt, moment.At, to, isExact, completed)
            {
                Access = Roles,
                Identity = Identity,
            };
            return (manifest, Finish(manifest));
        }
        finally
        {
            foreach (var copy in copies.Values)
            {
                await copy.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Completes the backup, and cleans up. Returns how many bytes earlier backups did not have.</summary>
    private long Finish(BackupManifest manifest)
    {
        var used = FindUsedParts(isFinished: true);
        manifest.Write(work.Folder);
        Directory.Delete(work.Folder.Unfinished, recursive: true);
        var added = manifest.Keyspaces.SelectMany(static keyspace => keyspace.Parts).DistinctBy(static part => part.Sha256)
            .Where(part => used?.Add(part.Sha256) ?? true)
            .Sum(static part => (long)part.Bytes);
        if (used is not null)
        {
            work.Folder.DeletePartsExcept(used);
        }

        return added;
    }

    // Null: that is not known, because a list is damaged.
    private HashSet<string>? FindUsedParts(bool isFinished)
    {
        try
        {
            var used = work.Folder.UsedParts();
            used.UnionWith(isFinished ? [] : work.Folder.UnfinishedParts());
            return used;
        }
        catch (BackupDamagedException exception)
        {
            work.Progress.Notice($"Files that no backup needs are not deleted, because a list of files is damaged: {exception.Message}");
            return null;
        }
    }

    /// <summary>Goes on with an unfinished backup of the same system. Returns when that began.</summary>
    private DateTimeOffset Begin()
    {
        var plan = new Plan(Plan.CurrentFormat, clusterId, ring.Value, time.GetUtcNow());
        var earlier = ReadPlan();

        // A system that was founded anew can have the same name. It begins above the earlier revisions, so it does not know what has
        // changed since, and all is read again.
        var goesOn = earlier is not null && earlier.Format == plan.Format && earlier.ClusterId == plan.ClusterId
            && earlier.Ring <= plan.Ring;
        if (!goesOn && Directory.Exists(work.Folder.Unfinished))
        {
            Directory.Delete(work.Folder.Unfinished, recursive: true);
        }

        // Before anything is written, because a disk may be full of parts whose backup a user has deleted.
        if (FindUsedParts(isFinished: false) is { } used)
        {
            work.Folder.DeletePartsExcept(used);
        }

        if (goesOn)
        {
            work.Progress.Notice($"Resuming the backup that began at {Shown(earlier!.StartedAt)} and was not finished");
            return earlier.StartedAt;
        }

        if (earlier is not null)
        {
            work.Progress.Notice($"The unfinished backup in {work.Folder.Path} belongs to another system, so a new one begins");
        }

        PrivateFolder.Create(work.Folder.Unfinished);
        BackupFolder.WriteWhole(PlanFile, JsonSerializer.SerializeToUtf8Bytes(plan, BackupManifest.Json));
        return plan.StartedAt;
    }

    // A damaged plan is as good as none.
    private Plan? ReadPlan()
    {
        try
        {
            return File.Exists(PlanFile) ? JsonSerializer.Deserialize<Plan>(File.ReadAllBytes(PlanFile), BackupManifest.Json) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task<CommonMoment> CopyAsync(List<KeyspaceDescriptor> keyspaces, CancellationToken cancellationToken)
    {
        while (true)
        {
            var current = keyspaces[0];
            var sharded = keyspaces.FindAll(static keyspace => !keyspace.HasRegisters);
            try
            {
                foreach (var keyspace in sharded)
                {
                    current = keyspace;
                    if (!copies.TryGetValue(keyspace.Name, out var copy))
                    {
                        copies.Add(keyspace.Name, copy = new(work, keyspace, cancellationToken));
                        if (copy.KeysFound > 0)
                        {
                            work.Progress.Notice($"{keyspace.Name}: {Counted.Of(copy.KeysFound, "key")} were read before");
                        }
                    }

                    await copy.ReadAsync(cancellationToken).ConfigureAwait(false);
                }

                var moment = await CommonMoment.FindAsync(work.Client, sharded, work.Timeout, time, cancellationToken)
                    .ConfigureAwait(false);
                foreach (var keyspace in sharded)
                {
                    current = keyspace;
                    if (moment.Revisions[keyspace.Name].Keyspace != keyspace.Group)
                    {
                        throw BackupProblem.Of(keyspace.Name, RejectionReason.UnknownKeyspace, "it has other shards now");
                    }

                    await copies[keyspace.Name].ReachAsync(moment.Revisions[keyspace.Name], cancellationToken).ConfigureAwait(false);
                }

                foreach (var keyspace in keyspaces.Where(static keyspace => keyspace.HasRegisters))
                {
                    current = keyspace;
                    registers[keyspace.Name] = await RegisterCopy.RunAsync(work, keyspace, cancellationToken).ConfigureAwait(false);
                    registersReadAt = time.GetUtcNow();
                }

                // A keyspace that still exists now is the one that was read, because a new one of the same name has another group.
                if (!await ReplaceChangedAsync(keyspaces, cancellationToken).ConfigureAwait(false))
                {
                    return moment;
                }
            }
            catch (Exception exception) when (IsForgotten(exception) && MayBeginAgain(current))
            {
                work.Progress.Notice(
                    $"{current.Name}: silos no longer know what has changed since its keys were read. They are read again, and stored only "
                    + "where they differ");
                await ForgetAsync(current).ConfigureAwait(false);
            }
            catch (WatchCompactedException exception)
            {
                throw new BackupException(
                    BackupError.Unavailable,
                    $"keyspace {MultiDc.Shown.Quoted(current.Name)}: silos forget changes sooner than they can be copied. Raise "
                        + $"WatchHistoryBytesPerReplica and WatchHistoryBytes of the silos: {exception.Message}",
                    exception);
            }
            catch (Exception exception) when (exception is MultiDcUnavailableException or BackupException { Error: BackupError.Rejected })
            {
                var problem = exception is MultiDcUnavailableException unavailable
                    ? BackupProblem.Of(current.Name, unavailable.Reason, unavailable.Message) : (BackupException)exception;
                if (problem.Error != BackupError.Rejected || !await ReplaceChangedAsync(keyspaces, cancellationToken).ConfigureAwait(false))
                {
                    throw problem;
                }
            }
        }
    }

    /// <summary>
    /// Replaces keyspaces that were dropped since they were listed by those that have their names now. Also replaces those that have got
    /// transactions: their keys need not be read again, but a restore must turn transactions on.
    /// </summary>
    /// <returns>True if there were any.</returns>
    private async Task<bool> ReplaceChangedAsync(List<KeyspaceDescriptor> keyspaces, CancellationToken cancellationToken)
    {
        var present = await ListAsync(cancellationToken).ConfigureAwait(false);
        var dropped = keyspaces.Where(keyspace => present.All(one => one.Group != keyspace.Group)).ToArray();
        foreach (var keyspace in dropped)
        {
            await ForgetAsync(keyspace).ConfigureAwait(false);
            keyspaces.Remove(keyspace);
            var successor = present.FirstOrDefault(one => one.Name == keyspace.Name);
            if (successor is not null)
            {
                keyspaces.Add(successor);
            }

            work.Progress.Notice(successor is null
                ? $"{keyspace.Name}: it was dropped meanwhile, so the backup does not include it"
                : successor.Origin == keyspace.Origin ? $"{keyspace.Name}: it was split meanwhile, so it is read again"
                : $"{keyspace.Name}: it was dropped and created again meanwhile, so it is read again");
        }

        var turnedOn = present.Where(one => one.HasTransactions && keyspaces.Any(old => old.Group == one.Group && !old.HasTransactions))
            .ToArray();
        foreach (var keyspace in turnedOn)
        {
            keyspaces[keyspaces.FindIndex(old => old.Group == keyspace.Group)] = keyspace;
        }

        return keyspaces.Count > 0 ? dropped.Length + turnedOn.Length > 0
            : throw new BackupException(BackupError.Rejected, "all keyspaces of the backup were dropped meanwhile");
    }

    private async Task<IReadOnlyList<KeyspaceDescriptor>> ListAsync(CancellationToken cancellationToken) =>
        await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");

    private async Task ForgetAsync(KeyspaceDescriptor keyspace)
    {
        if (copies.Remove(keyspace.Name, out var copy))
        {
            await copy.DisposeAsync().ConfigureAwait(false);
        }

        KeyspaceCopy.Forget(work.Folder, keyspace);
    }

    // The second: the system was founded anew since the backup began, and its shards have not come so far.
    private static bool IsForgotten(Exception exception) =>
        exception is WatchCompactedException or MultiDcUnavailableException { Reason: RejectionReason.InvalidArgument };

    private bool MayBeginAgain(KeyspaceDescriptor keyspace) =>
        (beginnings[keyspace.Group] = beginnings.GetValueOrDefault(keyspace.Group, 1) + 1) <= MostBeginnings;

    private async Task<KeyspaceBackup> CompleteAsync(KeyspaceDescriptor keyspace, WatchToken revisions, CancellationToken cancellationToken)
    {
        work.Progress.Report(BackupStep.Completing, keyspace.Name, 0, 0);
        var parts = await copies[keyspace.Name].CompleteAsync(revisions).ConfigureAwait(false);
        return new(
            keyspace,
            revisions,
            parts.Sum(static part => (long)part.Keys),
            await ReadLeasesAsync(keyspace, parts, cancellationToken).ConfigureAwait(false),
            parts)
        {
            IsOneMoment = true,
        };
    }

    private async Task<Dictionary<LeaseOfShard, DateTimeOffset>> ReadLeasesAsync(
        KeyspaceDescriptor keyspace, IReadOnlyList<BackupPart> parts, CancellationToken cancellationToken)
    {
        var ends = new Dictionary<LeaseOfShard, DateTimeOffset>();
        var leases = parts.SelectMany(static part => part.Leases).Distinct().ToArray();
        var keys = leases.Length == 0 ? [] : CommonMoment.KeyOfEachShard(keyspace);
        await Parallel.ForEachAsync(
            leases,
            new ParallelOptions { MaxDegreeOfParallelism = LeasesAtOnce, CancellationToken = cancellationToken },
            async (lease, stop) =>
            {
                var reply = await work.Client.GetLeaseAsync(keyspace.Name, keys[lease.Shard], new(lease.Lease), work.Timeout, stop)
                    .ConfigureAwait(false);
                if (reply.Rejection is { } rejection)
                {
                    throw BackupProblem.Of(keyspace.Name, rejection.Reason, rejection.Detail);
                }

                if (reply.Lease is { } found && found.Remaining > TimeSpan.Zero)
                {
                    lock (ends)
                    {
                        ends.Add(lease, time.GetUtcNow() + found.Remaining);
                    }
                }
            }).ConfigureAwait(false);

        // A lease that is missing has ended, unless a new keyspace of the same name has answered.
        if (ends.Count < leases.Length
            && (await ListAsync(cancellationToken).ConfigureAwait(false)).All(one => one.Group != keyspace.Group))
        {
            throw new BackupException(
                BackupError.Unavailable,
                $"keyspace {MultiDc.Shown.Quoted(keyspace.Name)} was dropped before the times to live of its keys were read, "
                    + "or it was split. Run the command again");
        }

        return ends;
    }

    private static string Shown(DateTimeOffset moment) => moment.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private sealed record Plan(int Format, string ClusterId, ulong Ring, DateTimeOffset StartedAt)
    {
        public const int CurrentFormat = 1;
    }
}
