using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Exclusion;

/// <summary>
/// Finds the running silos that use a keyspace, and keeps their grains inactive until it is disposed. Every kind of restore uses it,
/// because an active grain would go on with the state that it has in memory.
/// </summary>
internal sealed class GrainHolds(SystemWork work) : IAsyncDisposable
{
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(250);

    // A silo without global grains renews its record five times in this time.
    private static readonly TimeSpan RecordLife = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Place, GrainHold> holds = [];
    private readonly HashSet<Renewal> ofDeadSilos = [];

    /// <summary>True if it holds grains because of this keyspace.</summary>
    public bool HasAny(string keyspace) => holds.Keys.Any(place => place.Keyspace == keyspace);

    /// <exception cref="BackupException">There is an obstacle.</exception>
    public static void Refuse(ApplicationKeyspace records, IEnumerable<string?> obstacles)
    {
        if (obstacles.FirstOrDefault(static one => one is not null) is { } obstacle)
        {
            throw new BackupException(BackupError.Rejected, $"application {Shown.Quoted(records.Application)} is running, and {obstacle}");
        }
    }

    /// <summary>Holds grains of an application. A second call covers the silos that have started since, and a lapsed hold.</summary>
    /// <param name="keyspace">The keyspace that is restored.</param>
    /// <param name="application">The application.</param>
    /// <param name="grains">Its grains whose keys may change.</param>
    /// <param name="staysOpen">True if the keyspace is not closed, so that a silo which starts later could load those grains.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="BackupException">A silo cannot hold the grains, or nobody knows.</exception>
    public async Task HoldAsync(
        KeyspaceDescriptor keyspace, string application, HeldGrains grains, bool staysOpen, CancellationToken cancellationToken)
    {
        if (keyspace.HasRegisters)
        {
            return;
        }

        var here = new ApplicationKeyspace(work, keyspace.Name, application);
        try
        {
            await RequireNoPlainSiloAsync(here, grains, cancellationToken).ConfigureAwait(false);
            if (!holds.TryGetValue(new(keyspace.Name, application), out var hold))
            {
                var leases = await FindLeasesAsync(here, grains, cancellationToken).ConfigureAwait(false);
                if (leases is null && !staysOpen)
                {
                    return;
                }

                holds.Add(new(keyspace.Name, application), hold = new(work, leases ?? here, keyspace.Name, grains));
                if (leases is not null)
                {
                    work.Progress.Notice($"{keyspace.Name}: application {Shown.Quoted(application)} is running. Calls to the restored "
                        + "grains wait until the restore has ended");
                }
            }

            await hold.EnsureAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcException failure)
        {
            var reason = (failure as MultiDcRejectedException)?.Reason ?? RejectionReason.Unavailable;
            var advice = reason == RejectionReason.AccessDenied ? $". That needs the permission to write '{application}/'" : "";
            throw new BackupException(
                BackupProblem.ErrorOf(reason),
                $"the grains of {Shown.Quoted(application)} cannot be held: {failure.Message}{advice}", failure);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(holds.Values.Select(static hold => hold.DisposeAsync().AsTask())).ConfigureAwait(false);
        holds.Clear();
    }

    // A record outlives a silo that was killed, so only its renewal shows that the silo runs.
    private async Task RequireNoPlainSiloAsync(ApplicationKeyspace here, HeldGrains grains, CancellationToken cancellationToken)
    {
        var first = await ReadObstaclesAsync().ConfigureAwait(false);
        var obstacles = first;

        // However long the reads take, the last one begins a whole life after the first has ended.
        var startedAt = work.Time.GetTimestamp();
        var isLast = false;
        while (obstacles.Count > 0 && !isLast)
        {
            await Task.Delay(LookPause, work.Time, cancellationToken).ConfigureAwait(false);
            isLast = work.Time.GetElapsedTime(startedAt) >= RecordLife;
            obstacles = await ReadObstaclesAsync().ConfigureAwait(false);
            Refuse(here, obstacles.Where(one => !first.ContainsKey(one.Key)).Select(static one => one.Value));
        }

        ofDeadSilos.UnionWith(obstacles.Keys);

        async Task<Dictionary<Renewal, string?>> ReadObstaclesAsync() =>
            (await here.ReadPlainSilosAsync(cancellationToken).ConfigureAwait(false))
            .Where(silo => !ofDeadSilos.Contains(silo.Key) && silo.Value.FindObstacle(grains) is not null)
            .ToDictionary(static silo => silo.Key, silo => silo.Value.FindObstacle(grains));
    }

    // Leases are beside the default storage. Reminders and other storages can have keyspaces of their own.
    private async Task<ApplicationKeyspace?> FindLeasesAsync(
        ApplicationKeyspace here, HeldGrains grains, CancellationToken cancellationToken)
    {
        var silos = await here.ReadSilosAsync(cancellationToken).ConfigureAwait(false);
        if (silos.Length > 0)
        {
            Refuse(here, silos.Select(silo => silo.FindObstacle(here.Name, grains)));
            return here;
        }

        var all = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        var others = all.Where(one => one.Name != here.Name && one is { HasRegisters: false, Purpose: null or KeyspacePurpose.Application })
            .Select(one => new ApplicationKeyspace(work, one.Name, here.Application)).ToArray();
        var looks = await Task.WhenAll(others.Select(other => LookAsync(other, cancellationToken))).ConfigureAwait(false);
        if (Array.Find(looks, look => Array.Exists(look.Silos, silo => silo.MayUse(here.Name))) is { } found)
        {
            Refuse(here, found.Silos.Select(silo => silo.FindObstacle(here.Name, grains)));
            return found.Keyspace;
        }

        // The settings are beside the leases, and no restore copies them. With them, the other keyspaces do not matter.
        if (await here.HasSettingsAsync(cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        if (Array.Find(looks, static look => look.Failure is not null) is { Failure: { } failure } failed)
        {
            var reason = (failure as MultiDcRejectedException)?.Reason ?? RejectionReason.Unavailable;
            throw new BackupException(
                BackupProblem.ErrorOf(reason),
                $"silos of {Shown.Quoted(here.Application)} may be running, because keyspace {Shown.Quoted(failed.Keyspace.Name)} could "
                    + $"have their leases and cannot be read: {failure.Message}",
                failure);
        }

        if (Array.TrueForAll(looks, static look => look.Silos is []))
        {
            await new UnrecordedSilos(work, here.Application).RequireNoneAsync(all, cancellationToken).ConfigureAwait(false);
        }

        return null;
    }

    private static async Task<Look> LookAsync(ApplicationKeyspace other, CancellationToken cancellationToken)
    {
        try
        {
            return new(other, await other.ReadSilosAsync(cancellationToken).ConfigureAwait(false), null);
        }
        catch (MultiDcException failure)
        {
            var wasDropped = failure is MultiDcRejectedException { Reason: RejectionReason.UnknownKeyspace };
            return new(other, [], wasDropped ? null : failure);
        }
    }

    private sealed record Look(ApplicationKeyspace Keyspace, ApplicationSilo[] Silos, MultiDcException? Failure);

    private readonly record struct Place(string Keyspace, string Application);
}
