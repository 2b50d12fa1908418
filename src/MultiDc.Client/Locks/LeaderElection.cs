using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>
/// Elects one leader at a time in the whole system. It is a lock: the shard gives it to one candidate, whose <see cref="Leadership.Token"/>
/// is greater than the tokens of all earlier leaders.
/// </summary>
/// <remarks>
/// As with any lock, a process can be paused and still believe that it leads. So write the leader's data with
/// <see cref="Leadership.PutAsync"/> or <see cref="Leadership.BatchAsync"/>.
/// </remarks>
public sealed class LeaderElection
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly MultiDcLocks locks;
    private readonly IMultiDcClient client;
    private readonly TimeProvider time;
    private readonly TimeSpan ttl;

    internal LeaderElection(MultiDcLocks locks, IMultiDcClient client, TimeProvider time, string keyspace, string name, TimeSpan ttl)
    {
        this.locks = locks;
        this.client = client;
        this.time = time;
        this.ttl = ttl;
        Keyspace = keyspace;
        Name = name;
    }

    /// <summary>The keyspace.</summary>
    public string Keyspace { get; }

    /// <summary>The election's name.</summary>
    public string Name { get; }

    /// <summary>Waits until this candidate leads.</summary>
    /// <param name="candidate">A name for observers, such as an address. At most <see cref="MultiDcLocks.MaxHolderBytes"/> bytes.</param>
    /// <param name="cancellationToken">
    /// Ends the candidacy with <see cref="OperationCanceledException"/>. If the candidate was elected meanwhile, its lease expires.
    /// </param>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected; see <see cref="MultiDcUnavailableException.Reason"/>. If the shard is only unavailable, the call
    /// waits for it.
    /// </exception>
    public async Task<Leadership> CampaignAsync(string candidate, CancellationToken cancellationToken = default)
    {
        _ = UnicodeText.ToBytes(candidate);
        return new(candidate, await locks.AcquireAsync(Keyspace, Name, ttl, candidate, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Returns the current leader by a linearizable read. Null if none.</summary>
    /// <param name="cancellationToken">Cancels the call, which then throws <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">The read was not served.</exception>
    public Task<LockHolder?> GetLeaderAsync(CancellationToken cancellationToken = default) => locks.GetHolderAsync(Keyspace, Name, cancellationToken);

    /// <summary>
    /// Returns the current leader, and then each change. Null: there is no leader at present. Tokens grow. While replicas cannot be
    /// reached, nothing is returned. If the watch has to start again, leaders that came and went meanwhile are missing. A returned leader
    /// may already have lost its leadership.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream with <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="MultiDcUnavailableException">
    /// Every attempt would be rejected; see <see cref="MultiDcUnavailableException.Reason"/>.
    /// </exception>
    public async IAsyncEnumerable<LockHolder?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var key = Encoding.UTF8.GetBytes(MultiDcLocks.KeyOf(Name));
        var (isFirst, told) = (true, default(LockHolder));
        while (true)
        {
            var read = await client.GetAsync(Keyspace, key, ReadLevel.Linearizable, null, cancellationToken).ConfigureAwait(false);
            if (read is ReadRejected rejected && MultiDcLocks.IsLasting(rejected.Reason))
            {
                throw new MultiDcUnavailableException(rejected.Reason, $"election '{Name}': {rejected.Detail}");
            }

            if (read is ReadServed served)
            {
                var found = MultiDcLocks.HolderOf(served.Entry);
                if (isFirst || found != told)
                {
                    (isFirst, told) = (false, found);
                    yield return told;
                }

                // The revision is 0 if the replica does not report it.
                if (served.Revision != default)
                {
                    await using var batches = client.WatchAsync(Keyspace, WatchFilter.Key(key), WatchStart.After(served.Revision), null, cancellationToken).GetAsyncEnumerator(cancellationToken);
                    while (await NextAsync(batches).ConfigureAwait(false) is { } batch)
                    {
                        foreach (var change in batch.Events)
                        {
                            var leader = MultiDcLocks.HolderOf(change.Entry);
                            if (leader != told)
                            {
                                told = leader;
                                yield return told;
                            }
                        }
                    }
                }
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // Returns null if the watch cannot continue, so that the state must be read again.
    private static async Task<WatchBatch?> NextAsync(IAsyncEnumerator<WatchBatch> batches)
    {
        try
        {
            return await batches.MoveNextAsync().ConfigureAwait(false) ? batches.Current : null;
        }
        catch (Exception exception) when (exception is WatchCompactedException || (exception is MultiDcUnavailableException unavailable && !MultiDcLocks.IsLasting(unavailable.Reason)))
        {
            return null;
        }
    }
}

/// <summary>A leadership that this process has won. It lasts until the leader resigns, the object is disposed of, or it is lost.</summary>
public sealed class Leadership : IAsyncDisposable
{
    private readonly DistributedLock held;

    internal Leadership(string candidate, DistributedLock held)
    {
        this.held = held;
        Candidate = candidate;
    }

    /// <summary>The name that the leader gave to observers.</summary>
    public string Candidate { get; }

    /// <summary>The fencing token, greater than the tokens of all earlier leaders. It is like the term of a leader.</summary>
    public Revision Token => held.Token;

    /// <inheritdoc cref="DistributedLock.Guard"/>
    public Guard Guard => held.Guard;

    /// <summary>A condition for batches: this process still leads.</summary>
    public Compare StillLeads => held.StillHeld;

    /// <summary>Cancelled when the leader resigns or loses its leadership, see <see cref="DistributedLock.Lost"/>.</summary>
    public CancellationToken Lost => held.Lost;

    /// <inheritdoc cref="DistributedLock.PutAsync"/>
    public Task<WriteResult> PutAsync(string key, string value, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        held.PutAsync(key, value, timeout, cancellationToken);

    /// <inheritdoc cref="DistributedLock.PutValueAsync"/>
    public Task<WriteResult> PutValueAsync<T>(
        string key, T value, JsonTypeInfo<T>? json = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        where T : notnull => held.PutValueAsync(key, value, json, timeout, cancellationToken);

    /// <inheritdoc cref="DistributedLock.DeleteAsync"/>
    public Task<WriteResult> DeleteAsync(string key, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        held.DeleteAsync(key, timeout, cancellationToken);

    /// <inheritdoc cref="DistributedLock.BatchAsync"/>
    public Task<WriteResult> BatchAsync(
        IEnumerable<Compare>? conditions, IEnumerable<WriteOperation> then, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) => held.BatchAsync(conditions, then, timeout, cancellationToken);

    /// <summary>
    /// Gives up the leadership, so that another candidate can lead. Afterwards this process no longer leads, whatever the result. If the
    /// result is not <see cref="Applied"/>, others may have to wait until the lease expires.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting for the result.</param>
    public Task<WriteResult> ResignAsync(CancellationToken cancellationToken = default) => held.ReleaseAsync(cancellationToken);

    /// <summary>Gives up the leadership if this process still leads. If that fails, the lease expires.</summary>
    public ValueTask DisposeAsync() => held.DisposeAsync();
}
