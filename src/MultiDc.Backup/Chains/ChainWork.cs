using MultiDc.Access;
using MultiDc.Backup.Stores;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Hears how the chains of a silo are.</summary>
internal interface IChainObserver
{
    /// <summary>The bucket has all writes to the keyspace that were acknowledged before this time.</summary>
    void OnStored(KeyspaceDescriptor keyspace, DateTimeOffset upTo);

    /// <summary>A task fails. Null: it does not any more.</summary>
    void OnProblem(object task, string? problem);
}

/// <summary>What a point tells about its system.</summary>
internal sealed record SystemView(IReadOnlyList<KeyspaceDescriptor> Keyspaces, IReadOnlyList<AccessRole>? Roles, bool TellsTransactions);

/// <summary>A chain cannot go on. Only a new one can have further points.</summary>
internal sealed class ChainEndedException(string message) : Exception(message);

/// <summary>What the writers of all chains of a process share.</summary>
internal sealed class ChainWork(SystemWork source, Bucket bucket, Spool spool, string clusterId) : IDisposable
{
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

    public SystemView View { get; private set; } = new([], null, false);

    /// <summary>See <see cref="ChainName.System"/>.</summary>
    public string SystemId { get; private set; } = "";

    /// <summary>Counts the changes that are in no segment yet, over all chains.</summary>
    public long AddOpenBytes(long bytes) => Interlocked.Add(ref openBytes, bytes);

    /// <summary>The present settings. Null if the keyspace was dropped, or has other shards.</summary>
    public KeyspaceDescriptor? FindNow(KeyspaceDescriptor keyspace) =>
        View.Keyspaces.FirstOrDefault(one => (one.Group, one.FirstIndex) == (keyspace.Group, keyspace.FirstIndex));

    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var keyspaces = await source.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
        var ring = await source.Client.GetRingAsync(cancellationToken).ConfigureAwait(false);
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

        View = new(keyspaces, roles, ReleaseGate.TransactionsInWatches.Ask(ring).IsYes);
    }

    /// <summary>Checks the bucket. The system is the one of any chain whose keyspace still exists, and otherwise a new one.</summary>
    public async Task BeginAsync(CancellationToken cancellationToken)
    {
        await bucket.RequireFormatAsync(mayBegin: true, cancellationToken).ConfigureAwait(false);
        var oldest = View.Keyspaces.MinBy(static one => one.FirstIndex)
            ?? throw new BackupException(BackupError.Rejected, "there are no keyspaces");
        SystemId = await bucket.FindSystemAsync(clusterId, View.Keyspaces, cancellationToken).ConfigureAwait(false)
            ?? ChainName.OriginOf(clusterId, oldest);
    }

    /// <summary>The chains of a keyspace that a writer of this kind may go on with, oldest first.</summary>
    public async Task<ChainName[]> ListOwnAsync(KeyspaceDescriptor keyspace, ChainKind kind, CancellationToken cancellationToken) =>
    [
        .. (await bucket.ListChainsAsync(keyspace.Name, cancellationToken).ConfigureAwait(false))
            .Where(chain => (chain.Origin, chain.Kind) == (ChainName.OriginOf(clusterId, keyspace), kind)),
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
    }
}
