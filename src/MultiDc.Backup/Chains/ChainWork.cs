using MultiDc.Access;
using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Hears how the chains of a silo are.</summary>
internal interface IChainObserver
{
    /// <summary>The bucket has all writes to the keyspace that were acknowledged before this time.</summary>
    void OnStored(KeyspaceDescriptor keyspace, DateTimeOffset upTo);

    /// <summary>A restore point of this time was read back in full.</summary>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="point">Its time.</param>
    /// <param name="latest">The latest time of any point in its chain, which is later if a clock was wrong.</param>
    void OnVerified(KeyspaceDescriptor keyspace, DateTimeOffset point, DateTimeOffset latest);

    /// <summary>An object of a chain is missing or changed.</summary>
    void OnDamage(KeyspaceDescriptor keyspace, string detail);

    /// <summary>The silos of another system have just used the same address.</summary>
    void OnOtherSystem(string system);

    /// <summary>The system continues under a new id, because a copy of it has claimed the former one.</summary>
    void OnNewSystemId(string former, string system);

    /// <summary>The system has written backups before, but the address has none of its claims.</summary>
    void OnUnknownAddress();

    /// <summary>A task fails. Null: it does not any more.</summary>
    void OnProblem(object task, string? problem);
}

/// <summary>What a point tells about its system.</summary>
internal sealed record SystemView(
    IReadOnlyList<KeyspaceDescriptor> Keyspaces, IReadOnlyList<AccessRole>? Roles, RingVersion Ring, ulong? Identity = null);

/// <summary>A chain cannot go on. Only a new one can have further points.</summary>
internal sealed class ChainEndedException(string message) : Exception(message);

/// <summary>What the writers of all chains of a process share.</summary>
internal sealed class ChainWork(SystemWork source, Bucket bucket, Spool spool, string clusterId) : IDisposable
{
    // One chain is read back at a time, so that verification needs little memory and never holds back a scan.
    private readonly SemaphoreSlim readBacks = new(1);
    private InstantFinder? instants;
    private long openBytes;
    private string? rolesNotice;

    public SystemWork Source => source;

    public Bucket Bucket => bucket;

    public Spool Spool => spool;

    public string ClusterId => clusterId;

    public TimeProvider Time => source.Time;

    public TimeSpan PointEvery { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The keyspace that gets a point whenever roles or the list of keyspaces change.</summary>
    public string LeadKeyspace { get; init; } = "";

    /// <summary>Null: failures are thrown, and not waited out.</summary>
    public IChainObserver? Observer { get; init; }

    /// <summary>Each scan needs about 64 MiB. With two, a large keyspace does not hold back all others.</summary>
    public SemaphoreSlim Scans { get; } = new(2);

    /// <summary>Gives all chains the same instants for their restore points.</summary>
    public InstantFinder Instants => LazyInitializer.EnsureInitialized(ref instants, () => new(this));

    /// <summary>Limits how fast chains are read back.</summary>
    public RateLimit ReadBackRate { get; init; } = source.Rate;

    public SystemView View { get; private set; } = new([], null, default);

    /// <summary>See <see cref="ChainName.System"/>.</summary>
    public string SystemId { get; set; } = "";

    /// <summary>Counts the changes that are in no segment yet, over all chains.</summary>
    public long AddOpenBytes(long bytes) => Interlocked.Add(ref openBytes, bytes);

    /// <summary>The present settings. Null if the keyspace was dropped, or has other shards.</summary>
    public KeyspaceDescriptor? FindNow(KeyspaceDescriptor keyspace) =>
        View.Keyspaces.FirstOrDefault(one => (one.Group, one.FirstIndex) == (keyspace.Group, keyspace.FirstIndex));

    public async Task LookAsync(CancellationToken cancellationToken)
    {
        // In this order, a list of keyspaces is never older than the version that it gets.
        var ring = await source.Client.GetRingAsync(cancellationToken).ConfigureAwait(false);
        var keyspaces = await source.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
        if (keyspaces is null || ring is null)
        {
            throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        }

        string? notice = null;
        var rights = new BackupRights(source with { Progress = new(null, text => notice = text, Time) });
        var roles = await rights.ReadAsync(null, cancellationToken).ConfigureAwait(false);
        Observer?.OnProblem(this, rights.HasFailed ? "no datacenter returned the roles of users" : null);
        roles = rights.HasFailed ? View.Roles : roles ?? (notice is null ? [] : null);
        if (notice is not null && Interlocked.Exchange(ref rolesNotice, notice) != notice)
        {
            source.Progress.Notice(notice);
        }

        View = new(keyspaces, roles, ring.Version, SystemFacts.IdentityOf(ring));
    }

    /// <summary>Reads the system's keyspaces, checks the bucket, and finds the system's id there.</summary>
    public async Task BeginAsync(IdentityReader? readRecord, CancellationToken cancellationToken)
    {
        await LookAsync(cancellationToken).ConfigureAwait(false);
        await bucket.RequireFormatAsync(mayBegin: true, cancellationToken).ConfigureAwait(false);
        if (View.Keyspaces.Count == 0)
        {
            throw new BackupException(BackupError.Rejected, "there are no keyspaces");
        }

        var identity = await SystemIdentity.FindAsync(bucket, clusterId, View.Keyspaces, readRecord, cancellationToken)
            .ConfigureAwait(false);
        if (identity.Doubt is { } doubt)
        {
            if (identity.Candidates > 1)
            {
                throw new BackupException(
                    BackupError.Unavailable,
                    $"{bucket.Address} has backups of several copies of this system, and {doubt}. Use a new address");
            }

            source.Progress.Notice($"The backup is stored as system {identity.System}, without a check for clones, because {doubt}");
        }

        SystemId = identity.System;
    }

    /// <summary>Reads all that a point needs, at a bounded rate. The point is chosen when its turn comes, which can take hours.</summary>
    /// <exception cref="BackupDamagedException">An object is missing, changed or foreign, or needs another key.</exception>
    public Task<ChosenPoint> ReadBackAsync(Func<Task<ChosenPoint>> choose, CancellationToken cancellationToken) =>
        ReadBackAsync(choose, readsOtherPoints: false, cancellationToken);

    /// <summary>Optionally also reads what the other points of the chosen chain need.</summary>
    public async Task<ChosenPoint> ReadBackAsync(Func<Task<ChosenPoint>> choose, bool readsOtherPoints, CancellationToken cancellationToken)
    {
        await readBacks.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var point = await choose().ConfigureAwait(false);
            var verified = new HashSet<string>();
            await bucket.VerifyAsync(point.Chain, point.Segment, verified, ReadBackRate, cancellationToken).ConfigureAwait(false);
            if (readsOtherPoints)
            {
                await ChainAudit.VerifyBranchesAsync(this, point.Chain, verified, cancellationToken).ConfigureAwait(false);
            }

            return point;
        }
        finally
        {
            readBacks.Release();
        }
    }

    /// <summary>The chains of a keyspace that a writer of this kind may go on with, oldest first.</summary>
    public async Task<ChainName[]> ListOwnAsync(KeyspaceDescriptor keyspace, ChainKind kind, CancellationToken cancellationToken) =>
    [
        .. (await bucket.ListChainsAsync(keyspace.Name, cancellationToken).ConfigureAwait(false))
            .Where(chain => chain.System == SystemId && chain.Origin == ChainName.OriginOf(clusterId, keyspace) && chain.Kind == kind),
    ];

    /// <summary>Repeats an attempt until it succeeds. What an operator must mend is tried less often.</summary>
    public async Task RepeatAsync(Func<Task> attempt, CancellationToken cancellationToken)
    {
        try
        {
            while (await TryAsync(attempt, attempt).ConfigureAwait(false) is { } error)
            {
                await Task.Delay(PointEvery * (error == BackupError.Unavailable ? 0.5 : 6), Time, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Observer?.OnProblem(attempt, null);
        }
    }

    /// <summary>Makes one attempt at a task, and tells the observer. Null if it has succeeded.</summary>
    public async Task<BackupError?> TryAsync(object task, Func<Task> attempt)
    {
        try
        {
            await attempt().ConfigureAwait(false);
            Observer?.OnProblem(task, null);
            return null;
        }
        catch (BackupException exception) when (Observer is not null)
        {
            Observer.OnProblem(task, exception.Message);
            return exception.Error;
        }
    }

    public void Dispose()
    {
        Observer?.OnProblem(this, null);
        Scans.Dispose();
        instants?.Dispose();
        readBacks.Dispose();
    }
}
