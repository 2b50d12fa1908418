using MultiDc.Backup.Stores;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Reads the system's <see cref="WriterClaim.Record"/>. Null if it has none.</summary>
internal delegate Task<string?> IdentityReader(CancellationToken cancellationToken);

/// <summary>The id of a running system at one backup address.</summary>
/// <param name="System">The id under which it stores its chains.</param>
/// <param name="Candidates">How many systems have chains of its keyspaces there. Several are copies of each other.</param>
/// <param name="Doubt">Why the id may be that of a copy. Null if nothing suggests that.</param>
internal sealed record SystemIdentity(string System, int Candidates, string? Doubt = null)
{
    /// <summary>Finds the id without changing anything.</summary>
    /// <param name="bucket">The address.</param>
    /// <param name="clusterId">The name of the system.</param>
    /// <param name="keyspaces">Its keyspaces.</param>
    /// <param name="readRecord">Null if the silos cannot be asked. A copy is then recognized only once it has chains of its own.</param>
    /// <param name="cancellationToken">Cancels the search.</param>
    public static async Task<SystemIdentity> FindAsync(
        Bucket bucket, string clusterId, IReadOnlyList<KeyspaceDescriptor> keyspaces, IdentityReader? readRecord,
        CancellationToken cancellationToken)
    {
        var known = await ListSystemsAsync(bucket, clusterId, keyspaces, cancellationToken).ConfigureAwait(false);
        var firstId = FirstId(known, clusterId, keyspaces);
        if (readRecord is null)
        {
            return new(firstId, known.Length, known.Length > 1 ? "not all silos can tell which one this is" : null);
        }

        var published = await ListClaimsAsync(bucket, cancellationToken).ConfigureAwait(false);
        string? record;
        try
        {
            record = await readRecord(cancellationToken).ConfigureAwait(false);
        }
        catch (BackupException exception) when (exception.Error == BackupError.Unavailable)
        {
            // A keyspace can still have its majority when the ring has lost its own, and then a backup matters most.
            return new(firstId, known.Length, exception.Message);
        }

        var claim = record is null ? WriterClaim.Unclaimed(firstId) : WriterClaim.ParseRecord(record);
        if (published.Length == 0 && WriterClaim.IsFirstId(claim.System) && known.Where(WriterClaim.IsFirstId).ToArray() is [var only])
        {
            // Release 0.4.0 chose an id for each address, so one that only 'backup create' writes to can have another id.
            return new(only, known.Length);
        }

        return new(claim.Resolve(published).System, known.Length);
    }

    /// <summary>The id of a system that has made no claim yet: that of its existing chains, or else a new one.</summary>
    public static async Task<string> FindFirstIdAsync(
        Bucket bucket, string clusterId, IReadOnlyList<KeyspaceDescriptor> keyspaces, CancellationToken cancellationToken) =>
        FirstId(await ListSystemsAsync(bucket, clusterId, keyspaces, cancellationToken).ConfigureAwait(false), clusterId, keyspaces);

    /// <summary>The claims of all systems, in order of system and number.</summary>
    public static async Task<WriterClaim[]> ListClaimsAsync(Bucket bucket, CancellationToken cancellationToken) =>
    [
        .. (await bucket.ListAsync($"{Bucket.ClaimsName}/", cancellationToken).ConfigureAwait(false))
            .Select(static item => WriterClaim.Parse(item.Name)).OfType<WriterClaim>(),
    ];

    /// <summary>Returns how a command asks the silos for the record. Null if they are too old, or the client has no connections.</summary>
    public static async Task<IdentityReader?> FindReaderAsync(SystemWork work, CancellationToken cancellationToken)
    {
        if (work.Client.Links is not { } links)
        {
            return null;
        }

        var request = new GrainRequest<IBackupIdentityGrain, Answer>(
            links.Local, static async grain => new(await grain.ReadBackupIdentityAsync().ConfigureAwait(false), null),
            static answer => answer.Failure, static failure => new(null, failure))
        {
            IsRead = true,
        };
        return async stop =>
        {
            var answer = await request.SendAsync(links, work.Timeout, stop).ConfigureAwait(false);
            return answer.Failure is not { } failure ? answer.Record : throw new BackupException(
                BackupProblem.ErrorOf(failure), $"no datacenter returned the system's backup identity: {Outcomes.Describe(failure)}");
        };
    }

    private static string FirstId(string[] known, string clusterId, IReadOnlyList<KeyspaceDescriptor> keyspaces)
    {
        if (known is [.., var last])
        {
            return last;
        }

        var oldest = keyspaces.MinBy(static one => one.FirstIndex);
        return oldest is null ? ChainName.HashOf(clusterId) : ChainName.OriginOf(clusterId, oldest);
    }

    // The systems that have chains of the oldest keyspace that has any. The last one has begun a chain most recently.
    private static async Task<string[]> ListSystemsAsync(
        Bucket bucket, string clusterId, IEnumerable<KeyspaceDescriptor> keyspaces, CancellationToken cancellationToken)
    {
        foreach (var keyspace in keyspaces.OrderBy(static one => one.FirstIndex))
        {
            var origin = ChainName.OriginOf(clusterId, keyspace);
            var chains = await bucket.ListChainsAsync(keyspace.Name, cancellationToken).ConfigureAwait(false);
            var newestFirst = chains.Where(chain => chain.Origin == origin).Select(static chain => chain.System).Reverse();
            if (newestFirst.Distinct().Reverse().ToArray() is { Length: > 0 } systems)
            {
                return systems;
            }
        }

        return [];
    }

    private sealed record Answer(string? Record, WriteResult? Failure);
}
