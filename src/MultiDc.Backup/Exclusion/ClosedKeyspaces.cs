using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Exclusion;

/// <summary>
/// Closes keyspaces to all other clients, and opens them again. The ring keeps that state, so a keyspace stays closed if the restore dies.
/// </summary>
/// <param name="work">The restore.</param>
/// <param name="source">What it writes.</param>
/// <param name="isBackupNamed">True if the user has chosen the backup by its id.</param>
internal sealed class ClosedKeyspaces(SystemWork work, RestoreSource source, bool isBackupNamed)
{
    private const int ProbesAtOnce = 64;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WatchPeriod = TimeSpan.FromSeconds(1);

    // Silos learn of the ring within two seconds. One that is cut off from it refuses the restore's requests too.
    private static readonly TimeSpan LongestRingLag = TimeSpan.FromSeconds(10);

    // Each silo proposes writes of registers, but only one of each datacenter can be asked. The others follow within this time.
    private static readonly TimeSpan LagWithinDatacenter = TimeSpan.FromSeconds(1.5);

    // Those that this restore has found open, and has not changed yet.
    private readonly HashSet<string> unchanged = [];

    /// <summary>The newest restore that closes a keyspace takes it over from any other.</summary>
    public string Id { get; } = source.ToRestoreId(Guid.NewGuid());

    /// <exception cref="BackupException">A silo would serve clients during the restore.</exception>
    public async Task RequireCurrentSilosAsync(CancellationToken cancellationToken)
    {
        var ring = await ReadRingAsync(cancellationToken).ConfigureAwait(false);
        if (ring.Members.FirstOrDefault(static member => member.Protocol < SiloProtocol.Current) is { } old)
        {
            throw new BackupException(
                BackupError.Rejected,
                $"silo {old.Silo} of datacenter {old.Datacenter} runs release {SiloProtocol.MinimumRelease}, which would show clients a "
                    + "half-restored keyspace. Nothing was restored. Upgrade or remove that silo first, or use the program of its release");
        }
    }

    /// <summary>
    /// A relative time or "the newest" can mean a later backup when a command is repeated, and that one may contain the damage. So only a
    /// backup that is named can replace the unfinished restore of another.
    /// </summary>
    /// <exception cref="BackupException">This restore may not take one of the keyspaces over.</exception>
    public void RequireMayTakeOver(IEnumerable<KeyspaceDescriptor> keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            if (!isBackupNamed && RestoreSource.Of(keyspace.Restore) is { } unfinished && unfinished.Backup != source.Backup)
            {
                var (theirs, own) = (Shown.Argument(unfinished.Backup), Shown.Argument(source.Backup));
                throw new BackupException(
                    BackupError.Rejected,
                    $"keyspace {Shown.Quoted(keyspace.Name)} has an unfinished restore of backup {theirs}, but this {work.Words.Call} has "
                        + $"chosen backup {own}, so nothing was written to it. To resume that restore, rerun the {work.Words.Call} with "
                        + $"{work.Words.BackupId} {theirs}. To replace it instead, name the other backup, and give {work.Words.Overwrite}");
            }
        }
    }

    /// <summary>Returns when no silo that can be reached serves other clients any more.</summary>
    /// <exception cref="BackupException">The ring has refused, or does not answer.</exception>
    public async Task CloseAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        if (!keyspace.IsRestoring)
        {
            unchanged.Add(keyspace.Name);
        }

        await CloseInRingAsync(keyspace.Name, cancellationToken).ConfigureAwait(false);
        await WaitForSilosAsync(keyspace, isClosed: true, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>From now on, the keyspace must stay closed until it is whole.</summary>
    public void NoteChanged(string name) => unchanged.Remove(name);

    /// <summary>True unless a failure would leave the keyspace as it was found.</summary>
    public bool StaysClosed(string name) => !unchanged.Contains(name);

    /// <summary>
    /// Writes to a closed keyspace, and stops as soon as somebody ends this restore. Silos refuse its requests from then on, but so does a
    /// silo that only lags behind the ring, so the client would keep retrying them.
    /// </summary>
    /// <exception cref="BackupException">Somebody has ended this restore, or the writing has failed.</exception>
    public async Task<T> WriteWhileOwnAsync<T>(
        KeyspaceDescriptor keyspace, Func<CancellationToken, Task<T>> write, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watching = CancelAtEndAsync(keyspace, stop);
        try
        {
            return await write(stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw await watching.ConfigureAwait(false);
        }
        catch (BackupException failure) when (failure.Error != BackupError.Unexpected)
        {
            // A request with a short timeout can fail before the next look at the ring.
            if (await FindEndAsync(keyspace, cancellationToken).ConfigureAwait(false) is { } end)
            {
                throw end;
            }

            throw;
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await ((Task)watching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <exception cref="BackupException">Somebody has ended this restore, or the ring does not answer.</exception>
    public async Task RequireOwnAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        if (FindEnd(keyspace, await ListAsync(cancellationToken).ConfigureAwait(false)) is { } end)
        {
            throw end;
        }
    }

    /// <exception cref="BackupException">The ring does not answer.</exception>
    public async Task<IReadOnlyList<KeyspaceDescriptor>> ListAsync(CancellationToken cancellationToken) =>
        await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
        ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");

    /// <exception cref="BackupException">The ring has refused, or another restore has taken the keyspace over.</exception>
    public async Task OpenAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        // The last write may be long ago, and only this read shows that nobody has ended the restore since.
        await RequireOwnAsync(keyspace, cancellationToken).ConfigureAwait(false);
        await ChangeAsync(keyspace.Name, new() { Restore = Id, EndsRestore = true }, cancellationToken).ConfigureAwait(false);
        unchanged.Remove(keyspace.Name);
        await WaitForSilosAsync(keyspace, isClosed: false, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>After a failure, opens the keyspaces to which the restore has done nothing else.</summary>
    public async Task OpenUnchangedAsync()
    {
        foreach (var name in unchanged)
        {
            var opened = await work.Client.AlterKeyspaceAsync(name, new() { Restore = Id, EndsRestore = true }, CancellationToken.None)
                .ConfigureAwait(false);
            if (opened is not (Applied or Rejected { Reason: RejectionReason.UnknownKeyspace or RejectionReason.AccessDenied }))
            {
                work.Progress.Notice(
                    $"{name}: it is unchanged, but may still be closed to clients: {Outcomes.Describe(opened)}. Open it with "
                    + $"'multidc keyspace alter {name} --end-restore'");
            }
        }

        unchanged.Clear();
    }

    private async Task<RingSnapshot> ReadRingAsync(CancellationToken cancellationToken) =>
        await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
        ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned the list of silos");

    // The ring refuses if it has changed meanwhile, or if the datacenter's copy lags.
    private async Task CloseInRingAsync(string name, CancellationToken cancellationToken)
    {
        var startedAt = work.Time.GetTimestamp();
        while (true)
        {
            var ring = await ReadRingAsync(cancellationToken).ConfigureAwait(false);
            RequireMayTakeOver(ring.Keyspaces.Where(one => one.Name == name));
            var close = new KeyspaceChange { Restore = Id, SeenRing = ring.Version.Value };
            var result = await work.Client.AlterKeyspaceAsync(name, close, cancellationToken).ConfigureAwait(false);
            if (result is Applied)
            {
                return;
            }

            if (result is not Rejected { Reason: RejectionReason.InvalidArgument } || work.Time.GetElapsedTime(startedAt) > LongestRingLag)
            {
                throw BackupProblem.Of(name, result);
            }

            await Task.Delay(Pause, work.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task ChangeAsync(string name, KeyspaceChange change, CancellationToken cancellationToken)
    {
        if (await work.Client.AlterKeyspaceAsync(name, change, cancellationToken).ConfigureAwait(false) is not Applied and var failure)
        {
            throw BackupProblem.Of(name, failure);
        }
    }

    private async Task<BackupException> CancelAtEndAsync(KeyspaceDescriptor keyspace, CancellationTokenSource stop)
    {
        while (true)
        {
            await Task.Delay(WatchPeriod, work.Time, stop.Token).ConfigureAwait(false);
            if (await FindEndAsync(keyspace, stop.Token).ConfigureAwait(false) is { } end)
            {
                await stop.CancelAsync().ConfigureAwait(false);
                return end;
            }
        }
    }

    // Null if the keyspace is still closed for this restore, or if no datacenter answers.
    private async Task<BackupException?> FindEndAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) =>
        await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is { } all ? FindEnd(keyspace, all) : null;

    private BackupException? FindEnd(KeyspaceDescriptor keyspace, IReadOnlyList<KeyspaceDescriptor> all)
    {
        var live = all.FirstOrDefault(one => one.Name == keyspace.Name);
        if (live?.Restore == Id)
        {
            return null;
        }

        return new(BackupError.Rejected, $"keyspace {Shown.Quoted(keyspace.Name)} is not restored: {DescribeEnd(keyspace, live)}")
        {
            IsOfEndedRestore = true,
        };
    }

    private string DescribeEnd(KeyspaceDescriptor keyspace, KeyspaceDescriptor? live)
    {
        if (live is { IsRestoring: true })
        {
            return "another restore has taken it over. It stays closed to clients until that one has finished";
        }

        if (live?.Origin != keyspace.Origin)
        {
            return "it was dropped meanwhile";
        }

        // The ring does not tell who has opened it.
        var state = StaysClosed(keyspace.Name) ? "partly restored" : "unchanged";
        return $"somebody has ended this restore. The keyspace is open to clients and {state}, unless another restore has replaced it";
    }

    // Followers serve reads and watches too, so it is not enough that the leaders know.
    private async Task WaitForSilosAsync(KeyspaceDescriptor keyspace, bool isClosed, CancellationToken cancellationToken)
    {
        if (work.Client.Links is null)
        {
            return;
        }

        var startedAt = work.Time.GetTimestamp();
        var replicas =
            from number in Enumerable.Range(0, keyspace.ShardCount)
            from place in keyspace.FullPlaces
            select ReplicaAddress.Of(keyspace.ShardAt(number), place);
        ParallelOptions paced = new() { MaxDegreeOfParallelism = ProbesAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(replicas, paced, async (replica, stop) =>
        {
            while (LongestRingLag - work.Time.GetElapsedTime(startedAt) is { Ticks: > 0 } left
                && await AskWhetherClosedAsync(keyspace, replica, left, stop).ConfigureAwait(false) == !isClosed)
            {
                await Task.Delay(Pause, work.Time, stop).ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        if (isClosed && keyspace.HasRegisters)
        {
            await Task.Delay(LagWithinDatacenter, work.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    // Null if the replica does not answer.
    private async Task<bool?> AskWhetherClosedAsync(
        KeyspaceDescriptor keyspace, ReplicaAddress replica, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (!work.Client.Links!.TryGetLink(replica.Datacenter, out var link) || !link.IsUp)
        {
            return null;
        }

        try
        {
            var key = "?"u8.ToArray();
            Task<ReadResult>? reading = null;
            if (keyspace.HasRegisters && link.TryGetGrain<IRegisterGrain>(replica.Datacenter.Value, out var registers))
            {
                reading = registers.ReadAsync(keyspace.Group, key, timeout);
            }
            else if (!keyspace.HasRegisters && link.TryGetGrain<IReplicaGrain>(replica.ToString(), out var grain))
            {
                reading = grain.ReadStaleAsync(new(key, null, timeout));
            }

            return reading is null
                ? null
                : RestoreGate.IsClosed(await reading.WaitAsync(timeout, work.Time, cancellationToken).ConfigureAwait(false));
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            // A replica that this client cannot reach must not keep the keyspace from being restored.
            return null;
        }
    }
}
