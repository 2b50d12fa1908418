using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Client.Health;

/// <summary>Checks whether a shard has a leader, or registers have a majority of their acceptors.</summary>
internal sealed class ShardCheck(IDatacenterLinks links, ShardRouter router, TimeProvider time)
{
    /// <summary>Adds a silo's credential to calls. A client's links have its ticket already.</summary>
    public Func<IReplicaGrain, IReplicaGrain> Sign { get; init; } = static grain => grain;

    /// <summary>Describes the acceptors of a keyspace that do not run.</summary>
    /// <returns>No problems if all run. <c>Serves</c> is true if a majority does.</returns>
    public async Task<(bool Serves, string[] Problems)> CheckAcceptorsAsync(
        KeyspaceDescriptor keyspace, TimeSpan patience, CancellationToken cancellationToken)
    {
        var states = await Task.WhenAll(keyspace.Acceptors.Select(acceptor =>
            GetStatusAsync(new(acceptor.ShardAt(0), acceptor.Datacenters[0]), patience, cancellationToken))).ConfigureAwait(false);
        string[] problems =
        [
            .. keyspace.Datacenters.Zip(states, static (datacenter, status) => (Datacenter: datacenter, status?.State))
                .Where(static one => one.State != "running")
                .Select(one => $"the acceptor of keyspace {keyspace.Name} in {one.Datacenter} is {one.State ?? "unreachable"}"
                    + (one.State is "joining" or "refused" ? $", and needs 'multidc keyspace rebuild {keyspace.Name}'" : "")),
        ];
        var running = keyspace.Datacenters.Where((_, at) => states[at] is { State: "running" });
        return (Majority.Exists([.. running.Select(static datacenter => new PresentMember(datacenter))], states.Length), problems);
    }

    /// <summary>Describes the problem of a shard without a leader. Null if it has one.</summary>
    /// <param name="keyspace">The shard's keyspace.</param>
    /// <param name="number">The number of the shard.</param>
    /// <param name="patience">The time limit of the check.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    public async Task<string?> FindProblemAsync(KeyspaceDescriptor keyspace, int number, TimeSpan patience,
        CancellationToken cancellationToken)
    {
        // Asking for the status does not wake idle replicas.
        var deadline = new Deadline(time, patience);
        var places = keyspace.Places;
        var asked = places.Select(async place => (place.Datacenter, Status: await GetStatusAsync(
            ReplicaAddress.Of(keyspace.ShardAt(number), place), patience / 2, cancellationToken).ConfigureAwait(false))).ToList();
        var (hasLeader, running) = (false, new List<PresentMember>());
        while (asked.Count > 0)
        {
            var answered = await Task.WhenAny(asked).ConfigureAwait(false);
            asked.Remove(answered);
            if (await answered.ConfigureAwait(false) is (var datacenter, { State: "running" } status))
            {
                running.Add(new(datacenter, IsWitness: status.Role == "Witness"));
                hasLeader |= status.Role == "Leader";
            }

            // A leader that is idle does not notice that it has lost its majority.
            if (hasLeader && Majority.Exists([.. running], places.Length))
            {
                return null;
            }
        }

        // If all replicas are idle, none has noticed that the leader is gone. A read makes them elect another one. Locks can be read
        // even during a restore.
        var locks = new ScanRequest(LockKeys.AllLocks.ToArray(), null, 1, default) { KeysOnly = true };
        var read = await router.ScanAsync(keyspace.ShardAt(number), keyspace.FullPlaces, locks, deadline.Remaining, cancellationToken)
            .ConfigureAwait(false);
        return read.Rejection is null or { Reason: RejectionReason.UnknownKeyspace or RejectionReason.Overloaded } ? null
            : read.Rejection.Detail;
    }

    // Returns null if the replica does not answer.
    private async Task<ReplicaStatus?> GetStatusAsync(ReplicaAddress replica, TimeSpan patience, CancellationToken cancellationToken)
    {
        try
        {
            return links.TryGetLink(replica.Datacenter, out var link) && link.IsUp
                && link.TryGetGrain<IReplicaGrain>(replica.ToString(), out var grain)
                ? await Sign(grain).GetStatusAsync().WaitAsync(patience, time, cancellationToken).ConfigureAwait(false)
                : null;
        }
        catch (Exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}
