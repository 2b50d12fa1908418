using System.Collections.Immutable;
using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>
/// Gives the shards of a keyspace other replicas: more or fewer, or in other datacenters. The ring lists the old and the new places until
/// all shards have changed. New replicas join the groups by themselves, and each leader makes them voters (<see cref="ReplicaSetPlan"/>).
/// This class only asks the leaders to continue. It remembers nothing, so any silo can go on.
/// </summary>
internal sealed partial class ReplicaSetChanger(
    SystemShards shards, IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<ReplicaSetChanger> logger)
{
    private const int AtOnce = 32;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StepPatience = TimeSpan.FromSeconds(8);

    /// <summary>The register of homes.</summary>
    public ReplicaHomes Register { get => field ?? shards.GetRegister(Patience); init; }

    /// <summary>Describes why a keyspace cannot get other replicas now. Null if it can.</summary>
    /// <param name="ring">The ring, as its shard has it.</param>
    /// <param name="name">The keyspace.</param>
    /// <param name="replicas">The number of replicas that each shard shall have in a datacenter.</param>
    /// <exception cref="KeyNotFoundException">There is no such keyspace.</exception>
    /// <exception cref="ArgumentException">The result would not be valid.</exception>
    public async Task<Rejected?> FindObstacleAsync(RingSnapshot ring, string name, IReadOnlyDictionary<DatacenterId, int> replicas)
    {
        // A keyspace can always leave a datacenter that is gone.
        if (replicas.Where(at => at.Value > 0 || !ring.AllGroups.Any(keyspace => keyspace.Datacenters.Contains(at.Key)))
            .Select(static at => at.Key).FirstOrDefault(datacenter => !links.Datacenters.Contains(datacenter))
                is { Value: not null } unknown)
        {
            return new(
                RejectionReason.UnknownDatacenter,
                $"there is no datacenter '{unknown}'; there are {string.Join(", ", links.Datacenters.Order())}");
        }

        var next = ring.WithReplicas(name, replicas);
        if (ReferenceEquals(next, ring))
        {
            return null;
        }

        var (present, after) = (Find(ring, name), Find(next, name).Changed);
        if (after.Datacenters.FirstOrDefault(d => links.Witnesses.Contains(d) && !present.Datacenters.Contains(d))
            is { Value: not null } witness)
        {
            return Refuse($"'{witness}' is a witness, and a keyspace gets its witness only when it is created");
        }

        foreach (var datacenter in after.Datacenters)
        {
            var (silos, needed) = (ring.Members.Count(member => member.Datacenter == datacenter), after.ReplicasIn(datacenter));
            if (silos < needed)
            {
                return Refuse(
                    $"datacenter {datacenter} has {silos} {(silos == 1 ? "silo" : "silos")}, "
                    + $"and {needed} replicas of a shard need {needed}. Start more silos first");
            }
        }

        // A shard that is not founded yet would never be, and a replica that is founded late would read other members from the ring than
        // its group began with. If a change is under way, this was checked when it began, except for the replicas that were to leave.
        if (present.IsChangingReplicas)
        {
            return await FindHomelessAsync(present, [.. present.Places.Except(present.Changed.Places).Intersect(after.Places)]);
        }

        return await FindWithoutLeaderAsync(present) is { } shard ? Refuse(await DescribeWithoutLeaderAsync(present, shard))
            : await FindSilentAsync(present, [.. present.Places.Intersect(after.Places)]) is { } silent
                ? Refuse($"replica {silent} does not run. All replicas that the keyspace keeps must run when the others begin to change")
            : null;
    }

    /// <summary>The ring's own shard as a keyspace, with the replicas that its group has now.</summary>
    /// <exception cref="ArgumentException">Its leader does not answer.</exception>
    public async Task<KeyspaceDescriptor> DescribeRingShardAsync()
    {
        var seats = await GetSeatsAsync(ShardId.Ring, shards.RingPlaces);
        if (seats.IsEmpty)
        {
            throw new ArgumentException("the leader of the ring's own shard does not answer. Try again");
        }

        var counts = seats.CountBy(static seat => seat.Datacenter).OrderBy(static at => at.Key).ToArray();
        ImmutableArray<DatacenterId> datacenters = [.. counts.Select(static at => at.Key)];
        return new(ShardId.Ring.Keyspace, 1, datacenters, [.. datacenters.Where(datacenter => links.Witnesses.Contains(datacenter))])
        {
            Replicas = [.. counts.Select(static at => at.Value)],
        };
    }

    // Empty if no leader answers.
    private async Task<ImmutableArray<ReplicaAddress>> GetSeatsAsync(ShardId shard, IReadOnlyList<ReplicaPlace> places)
    {
        foreach (var replica in places.Select(place => ReplicaAddress.Of(shard, place)))
        {
            try
            {
                if (Find<IReplicaPeerGrain>(replica) is { } peer
                    && await peer.GetSeatsAsync(gate.Own).WaitAsync(Patience, time) is { IsDefaultOrEmpty: false } seats)
                {
                    return
                    [
                        .. seats.Select(static seat =>
                            ReplicaAddress.TryParse(seat, out var address) ? address : throw new FormatException(seat)),
                    ];
                }
            }
            catch (Exception exception)
            {
                LogNoAnswer(logger, replica, exception.Message);
            }
        }

        return [];
    }

    /// <summary>Continues all changes that are in progress. The ring grains of all datacenters call this regularly.</summary>
    /// <param name="ring">The newest ring that the caller knows.</param>
    /// <returns>The keyspaces whose shards all have their replicas, so that the ring can forget the old places.</returns>
    public async Task<IReadOnlyList<KeyspaceDescriptor>> RunAsync(RingSnapshot ring)
    {
        // One datacenter is enough. If two believe that it is their turn, that does no harm.
        var first = links.Datacenters.Order().First(datacenter =>
            datacenter == links.Local || (links.TryGetLink(datacenter, out var link) && link.IsUp));
        if (first != links.Local || !ring.AllGroups.Any(static keyspace => keyspace.IsChangingReplicas))
        {
            return [];
        }

        var records = shards.GetRecords(Patience);
        if (await records.GetAsync(Encoding.UTF8.GetString(RingShard.Key)) is not { } stored)
        {
            return [];
        }

        var finished = new List<KeyspaceDescriptor>();
        foreach (var keyspace in RingSnapshotJson.Deserialize(stored.Span).AllGroups.Where(static keyspace => keyspace.IsChangingReplicas))
        {
            var waiting = await ContinueAsync(keyspace);
            if (waiting.Count == 0 && await VacateAsync(keyspace, new(records), stored))
            {
                finished.Add(keyspace);
                LogFinished(logger, keyspace.Name, string.Join(", ", keyspace.Changed.Places));
            }
        }

        return finished;
    }

    /// <summary>Asks the leader of each shard to continue.</summary>
    /// <returns>The shards that do not have their replicas yet, and what they wait for.</returns>
    public async Task<IReadOnlyDictionary<ShardId, string>> ContinueAsync(KeyspaceDescriptor keyspace)
    {
        var waiting = new SortedDictionary<ShardId, string>(
            Comparer<ShardId>.Create(static (one, other) => one.Number.CompareTo(other.Number)));
        foreach (var numbers in Enumerable.Range(0, keyspace.ShardCount).Chunk(AtOnce))
        {
            foreach (var (shard, detail) in await Task.WhenAll(numbers.Select(number => ContinueAsync(keyspace, keyspace.ShardAt(number)))))
            {
                if (detail is not null)
                {
                    waiting.Add(shard, detail);
                }
            }
        }

        return waiting;
    }

    private async Task<(ShardId Shard, string? Waiting)> ContinueAsync(KeyspaceDescriptor keyspace, ShardId shard)
    {
        foreach (var place in keyspace.FullPlaces)
        {
            var replica = ReplicaAddress.Of(shard, place);
            try
            {
                if (Find<IReplicaPeerGrain>(replica) is { } peer
                    && await peer.SetReplicasAsync(keyspace, gate.Own).WaitAsync(StepPatience, time)
                        is { Outcome: not JoinOutcome.NotLeader } reply)
                {
                    if (!reply.Missing.IsDefaultOrEmpty)
                    {
                        await Register.LetJoinAgainAsync(reply.Missing);
                    }

                    return (shard, reply.Outcome == JoinOutcome.Settled ? null : reply.Detail);
                }
            }
            catch (Exception exception)
            {
                LogNoAnswer(logger, replica, exception.Message);
            }
        }

        return (shard, "no leader answers");
    }

    // The groups have no members there any more, so the copies can be erased.
    private static async Task<bool> VacateAsync(KeyspaceDescriptor keyspace, ReplicaHomes register, ReadOnlyMemory<byte> ringRead)
    {
        var seats = from number in Enumerable.Range(0, keyspace.ShardCount)
                    from place in keyspace.Places.Except(keyspace.Changed.Places)
                    select ReplicaAddress.Of(keyspace.ShardAt(number), place);
        foreach (var some in seats.Chunk(AtOnce))
        {
            if ((await Task.WhenAll(some.Select(seat => register.VacateAsync(seat, ringRead)))).Contains(false))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<Rejected?> FindHomelessAsync(KeyspaceDescriptor keyspace, ImmutableArray<ReplicaPlace> places)
    {
        var replicas = from number in Enumerable.Range(0, keyspace.ShardCount)
                       from place in places
                       select ReplicaAddress.Of(keyspace.ShardAt(number), place);
        try
        {
            foreach (var some in replicas.Chunk(AtOnce))
            {
                var homes = await Task.WhenAll(some.Select(replica => Register.GetHomeAsync(replica.ToString())));
                if (Array.IndexOf(homes, null) is >= 0 and var at)
                {
                    return Refuse($"replica {some[at]} has never started, so it cannot be kept. Let the current change finish first");
                }
            }

            return null;
        }
        catch (RingUnavailableException exception)
        {
            return new(RejectionReason.Unavailable, exception.Message);
        }
    }

    private async Task<ShardId?> FindWithoutLeaderAsync(KeyspaceDescriptor keyspace)
    {
        foreach (var numbers in Enumerable.Range(0, keyspace.ShardCount).Chunk(AtOnce))
        {
            var seats = await Task.WhenAll(numbers.Select(number => GetSeatsAsync(keyspace.ShardAt(number), keyspace.FullPlaces)));
            if (Array.FindIndex(seats, static found => found.IsEmpty) is >= 0 and var at)
            {
                return keyspace.ShardAt(numbers[at]);
            }
        }

        return null;
    }

    // A majority can be lost between the creation of a keyspace and the first election of its shards. Waiting does not mend that.
    private async Task<string> DescribeWithoutLeaderAsync(KeyspaceDescriptor keyspace, ShardId shard)
    {
        var places = keyspace.Places;
        var states = await Task.WhenAll(places.Select(place => GetStateAsync(ReplicaAddress.Of(shard, place))));
        var silent = places.Where((_, i) => states[i] is null).ToArray();
        var hasStarted = states.Any(static state => state is not (null or "founding" or "presenting"));
        return silent.Length == 0 || silent.Length == places.Length || hasStarted
            ? $"shard {shard} has no leader now"
            : $"shard {shard} has no leader, because it is still starting and waits for {string.Join(", ", silent)}. If that is "
                + $"lost, and the keyspace has never been usable, run 'multidc keyspace drop {keyspace.Name} --now', and try again";
    }

    private async Task<ReplicaAddress?> FindSilentAsync(KeyspaceDescriptor keyspace, ImmutableArray<ReplicaPlace> places)
    {
        var replicas = from number in Enumerable.Range(0, keyspace.ShardCount)
                       from place in places
                       select ReplicaAddress.Of(keyspace.ShardAt(number), place);
        foreach (var some in replicas.Chunk(AtOnce))
        {
            var runs = await Task.WhenAll(some.Select(RunsAsync));
            if (Array.IndexOf(runs, false) is >= 0 and var at)
            {
                return some[at];
            }
        }

        return null;
    }

    private async Task<bool> RunsAsync(ReplicaAddress replica) => await GetStateAsync(replica) == "running";

    // Null if it does not answer.
    private async Task<string?> GetStateAsync(ReplicaAddress replica)
    {
        try
        {
            return Find<IReplicaGrain>(replica) is { } grain
                ? (await gate.Sign(grain).GetStatusAsync().WaitAsync(Patience, time)).State : null;
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, replica, exception.Message);
            return null;
        }
    }

    private TGrain? Find<TGrain>(ReplicaAddress replica)
        where TGrain : class, IGrainWithStringKey =>
        links.TryGetLink(replica.Datacenter, out var link) && link.IsUp && link.TryGetGrain<TGrain>(replica.ToString(), out var grain)
            ? grain : null;

    private static KeyspaceDescriptor Find(RingSnapshot ring, string name) =>
        ring.TryGetKeyspace(name, out var found) || ring.TryGetGroup(name, out found) ? found
        : throw new KeyNotFoundException($"there is no keyspace '{name}'");

    private static Rejected Refuse(string detail) => new(RejectionReason.PreconditionFailed, detail);

    [LoggerMessage(1184, LogLevel.Information, "All shards of keyspace '{Keyspace}' have their new replicas: {Places}")]
    private static partial void LogFinished(ILogger logger, string keyspace, string places);

    [LoggerMessage(1185, LogLevel.Debug, "Replica {Replica} does not answer: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, ReplicaAddress replica, string reason);
}
