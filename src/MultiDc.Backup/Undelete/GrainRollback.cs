using MultiDc.Backup.Exclusion;
using MultiDc.Grains;

namespace MultiDc.Backup.Undelete;

/// <summary>Names one grain by the prefixes of its keys.</summary>
/// <param name="States">The prefix of its states.</param>
/// <param name="Reminders">The prefix of its reminders.</param>
/// <param name="CopyMarks">The prefix of the marks that say what was copied from another provider.</param>
/// <param name="IsDryRun">True if nothing is written.</param>
internal sealed record GrainRollbackRequest(string States, string Reminders, string CopyMarks, bool IsDryRun)
{
    /// <summary>Decides how messages show the grain's key.</summary>
    public GrainKeyType KeyType { get; init; }

    public StoredGrain Grain => new(States.Split('/')[0], OrleansKey.GrainOf(States)) { KeyType = KeyType };

    public string Deadlines => $"{Grain.Application}/deadlines/{{{Grain.Id}}}/";
}

/// <summary>The keys that a rollback has changed, or would change in a dry run.</summary>
internal sealed record GrainRollbackResult(string NameInBackup, string Name, List<byte[]> Written, List<byte[]> Deleted);

/// <summary>
/// Makes the states, reminders, deadlines and copy marks of one grain what they are in a backup, while the grain is held. Each write
/// requires its key to be as it was read, and an interrupted rollback can be repeated.
/// </summary>
internal sealed class GrainRollback(BackupWork work, BackupManifest manifest, GrainRollbackRequest request)
{
    private string[] Prefixes => [request.States, request.CopyMarks, request.Reminders, request.Deadlines];

    /// <summary>Returns those of the chosen keyspaces that have states or reminders of an application.</summary>
    /// <exception cref="BackupException">There is none.</exception>
    /// <exception cref="BackupDamagedException">A part is damaged.</exception>
    public static (KeyspaceBackup Keyspace, string NewName)[] RequireKeyspacesOf(
        string application, BackupWork work, BackupManifest manifest, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen)
    {
        string[] areas = [$"{application}/state/", $"{application}/reminders/"];
        var matching = chosen.Where(one => areas.Any(area => MissingKeysRequest.Read(work.Folder, one.Keyspace, area).Any())).ToArray();
        if (matching.Length == 0)
        {
            var names = string.Join(" or ", chosen.Select(static one => Shown.Quoted(one.Keyspace.Settings.Name)));
            throw Refuse($"application {Shown.Quoted(application)} has no keys of grains in keyspace {names} of backup {manifest.Id}. "
                + $"Check the application's name and {work.Words.Keyspaces}. Nothing was changed");
        }

        return matching;
    }

    /// <exception cref="BackupException">The grain or its keyspace is not found, the backup is damaged, or a request failed.</exception>
    public async Task<GrainRollbackResult> RunAsync(
        IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen, CancellationToken cancellationToken)
    {
        try
        {
            var (backup, name) = Choose(chosen);
            return await RollBackAsync(backup, name, cancellationToken).ConfigureAwait(false);
        }
        catch (BackupDamagedException damage)
        {
            throw new BackupException(BackupError.Damaged, $"{damage.Message}. Nothing was changed", damage);
        }
    }

    // The parts of a large state have no header of their own.
    private static bool IsOfGrain(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => LargeGrainState.StateOf(key) is not null
        || OrleansKey.Of(key, value).Kind
            is OrleansKeyKind.State or OrleansKeyKind.Reminder or OrleansKeyKind.Deadline or OrleansKeyKind.CopyMark;

    private static bool IsPart(ReadOnlyMemory<byte> key) => LargeGrainState.StateOf(key.Span) is not null;

    private static BackupException Refuse(string why) => new(BackupError.Rejected, why);

    private (KeyspaceBackup Keyspace, string NewName) Choose(IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen)
    {
        var application = request.Grain.Application;
        var matching = RequireKeyspacesOf(application, work, manifest, chosen);
        return matching switch
        {
            [var only] => only,
            _ => throw new BackupException(
                BackupError.InvalidArgument,
                $"several keyspaces have grains of {Shown.Quoted(application)}: "
                    + $"{string.Join(", ", matching.Select(static one => one.NewName))}. Choose one with {work.Words.Keyspaces}"),
        };
    }

    private async Task<GrainRollbackResult> RollBackAsync(KeyspaceBackup backup, string name, CancellationToken cancellationToken)
    {
        var keys = new GrainKeys(work, name);
        var wanted = ReadWanted(backup);
        var live = await ReadLiveAsync(keys, cancellationToken).ConfigureAwait(false);
        if (wanted.Count + live.Count == 0)
        {
            throw Refuse($"{request.Grain} has no keys, in the backup or now. Orleans calls a class CartGrain 'cart'");
        }

        await WarnAsync(backup, name, hasState: wanted.Count > 0, cancellationToken).ConfigureAwait(false);
        await using var holds = new GrainHolds(work);
        await HoldAsync(holds, name, cancellationToken).ConfigureAwait(false);

        // The grain may have written while it was deactivated.
        live = await ReadLiveAsync(keys, cancellationToken).ConfigureAwait(false);
        var result = new GrainRollbackResult(backup.Settings.Name, name, [], []);

        // No state may name a part that is missing, and no reminder may tick for a state that it does not belong to.
        var stale = live.Values.ExceptBy(wanted.Select(static one => one.Key), static one => one.Key, KeyEquality.Instance).ToList();
        foreach (var entry in stale.Where(static one => !IsPart(one.Key)).Reverse())
        {
            await ChangeAsync(new DeleteOperation(entry.Key), result.Deleted).ConfigureAwait(false);
            if (!request.IsDryRun && OrleansKey.TicksOf(entry) is { } ticks)
            {
                await keys.DeleteAsync(ticks, cancellationToken).ConfigureAwait(false);
            }
        }

        foreach (var entry in wanted.OrderBy(static one => !IsPart(one.Key)))
        {
            if (!live.TryGetValue(entry.Key, out var current) || !current.Value.Span.SequenceEqual(entry.Value!.Value.Span))
            {
                await ChangeAsync(RestoreWrites.PutOf(entry, null), result.Written).ConfigureAwait(false);
            }
        }

        foreach (var entry in stale.Where(static one => IsPart(one.Key)))
        {
            await ChangeAsync(new DeleteOperation(entry.Key), result.Deleted).ConfigureAwait(false);
        }

        // If the hold has lapsed, the grain may have loaded a part of its former state.
        await HoldAsync(holds, name, cancellationToken).ConfigureAwait(false);
        return result;

        async Task ChangeAsync(WriteOperation operation, List<byte[]> changed)
        {
            var read = live.GetValueOrDefault(operation.Key);
            var isDone = request.IsDryRun ? true : await keys.TryWriteAsync(operation, read, cancellationToken).ConfigureAwait(false);
            if (isDone != true)
            {
                var cause = isDone is null ? "you may not write it. Get the permission" : "it has just changed. Find out what writes it";
                throw Refuse($"the rollback stopped at {Shown.Quoted(operation.Key.Span)}, because {cause}. Then rerun the command");
            }

            changed.Add(operation.Key.ToArray());
        }
    }

    private async Task HoldAsync(GrainHolds holds, string name, CancellationToken cancellationToken)
    {
        if (request.IsDryRun)
        {
            return;
        }

        var keyspaces = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        var keyspace = keyspaces.FirstOrDefault(one => one.Name == name) ?? throw Refuse($"there is no keyspace {Shown.Quoted(name)}");
        var grain = request.Grain;
        await holds.HoldAsync(keyspace, grain.Application, HeldGrains.Of([grain.Id], []), staysOpen: true, cancellationToken)
            .ConfigureAwait(false);
    }

    private List<BackupEntry> ReadWanted(KeyspaceBackup backup)
    {
        var entries = Prefixes.SelectMany(prefix => MissingKeysRequest.Read(work.Folder, backup, prefix))
            .Where(static entry => IsOfGrain(entry.Key.Span, entry.Value!.Value.Span)).ToList();
        var parts = entries.SelectMany(static entry => LargeGrainState.PartsOf(entry.Key.Span, entry.Value!.Value.Span))
            .ToHashSet(KeyEquality.Instance);
        if (!parts.IsSubsetOf(entries.Select(static entry => entry.Key)))
        {
            throw Refuse($"the backup lacks a part of the state of {request.Grain}, so nothing was changed. Choose another backup or time");
        }

        return entries.FindAll(entry => !IsPart(entry.Key) || parts.Contains(entry.Key));
    }

    private async Task<OrderedDictionary<ReadOnlyMemory<byte>, KeyValueEntry>> ReadLiveAsync(
        GrainKeys keys, CancellationToken cancellationToken)
    {
        var live = new OrderedDictionary<ReadOnlyMemory<byte>, KeyValueEntry>(KeyEquality.Instance);
        foreach (var prefix in Prefixes)
        {
            var entries = await keys.TryScanAsync(prefix, int.MaxValue, cancellationToken).ConfigureAwait(false)
                ?? throw Refuse($"you may not read {Shown.Quoted(prefix)}, so nothing was changed");
            foreach (var entry in entries.Where(static one => IsOfGrain(one.Key.Span, one.Value.Span)))
            {
                live.Add(entry.Key, entry);
            }
        }

        return live;
    }

    private async Task WarnAsync(KeyspaceBackup backup, string name, bool hasState, CancellationToken cancellationToken)
    {
        var grain = request.Grain;
        var warnings = new GrainWarnings(work, manifest, backup, name, request.IsDryRun);
        if (!hasState)
        {
            warnings.Add($"{grain} has no keys in the backup, so it starts empty");
        }

        foreach (var state in MissingKeysRequest.Read(work.Folder, backup, request.States))
        {
            warnings.AddIfTransactional(state);
        }

        await warnings.AddForRestoredAsync(grain.Application, new HashSet<string> { grain.Id }, cancellationToken).ConfigureAwait(false);
        warnings.End();
    }
}
