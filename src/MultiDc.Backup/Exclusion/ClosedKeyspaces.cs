using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Exclusion;

/// <summary>
/// Closes keyspaces to all other clients, and opens them again. The ring keeps that state, so a keyspace stays closed if the restore dies.
/// </summary>
internal sealed class ClosedKeyspaces(SystemWork work)
{
    private const int ProbesAtOnce = 64;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // Silos learn of the ring within two seconds. One that is cut off from it refuses the restore's requests too.
    private static readonly TimeSpan LongestRingLag = TimeSpan.FromSeconds(10);

    // Each silo proposes writes of registers, but only one of each datacenter can be asked. The others follow within this time.
    private static readonly TimeSpan LagWithinDatacenter = TimeSpan.FromSeconds(1.5);

    // Those that this restore has found open, and has not changed yet.
    private readonly HashSet<string> unchanged = [];

    /// <summary>The newest restore that closes a keyspace takes it over from any other.</summary>
    public string Id { get; } = $"{Guid.NewGuid():N}";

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

    private async Task RequireOwnAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var all = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        if (all.FirstOrDefault(one => one.Name == keyspace.Name)?.Restore != Id)
        {
            throw BackupProblem.Of(keyspace.Name, RejectionReason.PreconditionFailed, "another restore or an operator has ended this one");
        }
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
