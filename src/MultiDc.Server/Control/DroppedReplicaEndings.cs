using Microsoft.Extensions.Options;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Control;

/// <summary>
/// Ends the replicas of a dropped keyspace at once, and finds out which shards may still serve. Those that do not answer end when their
/// silos see the ring.
/// </summary>
internal sealed partial class DroppedReplicaEndings(
    IDatacenterLinks links, SiloAuthenticator gate, IGrainFactory grains, IOptions<MultiDcOptions> options, TimeProvider time,
    ILogger<DroppedReplicaEndings> logger)
{
    // Replicas get less time than their datacenter, so that its reply arrives even if one of them does not answer.
    private static readonly TimeSpan DatacenterPatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReplicaPatience = TimeSpan.FromSeconds(2.5);

    /// <summary>Ends replicas in this datacenter.</summary>
    /// <param name="replicas">The replicas.</param>
    /// <param name="forget">Called for each of them before it ends.</param>
    /// <returns>The number of the shard of each replica that has ended.</returns>
    public async Task<int[]> EndHereAsync(IEnumerable<ReplicaAddress> replicas, Action<ReplicaAddress> forget)
    {
        var begunAt = time.GetTimestamp();
        var ended = new List<int>();
        foreach (var some in replicas.Chunk(64))
        {
            if (time.GetElapsedTime(begunAt) >= ReplicaPatience)
            {
                // The caller does not wait longer.
                break;
            }

            var answers = await Task.WhenAll(some.Select(EndAsync));
            ended.AddRange(some.Where((_, i) => answers[i]).Select(static replica => replica.Shard.Number));
        }

        return [.. ended];

        async Task<bool> EndAsync(ReplicaAddress replica)
        {
            try
            {
                forget(replica);
                var left = ReplicaPatience - time.GetElapsedTime(begunAt);
                return await grains.GetGrain<IReplicaPeerGrain>(replica.ToString()).EndIfDroppedAsync(gate.Own)
                    .WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, time);
            }
            catch (Exception exception)
            {
                LogNotEnded(logger, replica, exception.Message);
                return false;
            }
        }
    }

    /// <summary>
    /// Ends the replicas of all datacenters. When a majority of a shard's replicas has ended, wherever they are, nothing can be committed
    /// and no leadership confirmed. The acceptors of registers count as the replicas of one shard.
    /// </summary>
    /// <param name="ring">The ring without the keyspace.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <returns>The number of shards that may still serve.</returns>
    public async Task<int> EndEverywhereAsync(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        // Next acceptors and the other shards of a split serve nobody, so they must not count. They end when their silos see the ring.
        keyspace = keyspace with { NextAcceptors = null, Split = null };
        var ended = new int[keyspace.ShardCount];

        // While replicas change, the voters may be any of them.
        var majority = keyspace.IsChangingReplicas ? keyspace.Places.Length : (keyspace.Places.Length / 2) + 1;
        await foreach (var numbers in Task.WhenEach(keyspace.Datacenters.Select(datacenter => EndInAsync(datacenter, ring, keyspace))))
        {
            foreach (var number in await numbers)
            {
                ended[number]++;
            }

            if (ended.All(count => count >= majority))
            {
                break;
            }
        }

        if (options.Value.LeaderLeases && !keyspace.HasRegisters && ended.Any(count => count < keyspace.Places.Length))
        {
            // A replica that does not know it yet may still lead, under a lease that it got before the others ended.
            await Task.Delay(options.Value.TickInterval * options.Value.ElectionTimeoutTicks, time);
        }

        return ended.Count(count => count < majority);
    }

    private async Task<int[]> EndInAsync(DatacenterId datacenter, RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        if (!links.TryGetLink(datacenter, out var link) || !link.TryGetGrain<IHomeRegisterGrain>(datacenter.Value, out var there))
        {
            return [];
        }

        try
        {
            return await there.EndReplicasAsync(ring, keyspace, gate.Own).WaitAsync(DatacenterPatience, time);
        }
        catch (Exception exception)
        {
            LogNotTold(logger, datacenter, keyspace.Group, exception.Message);
            return [];
        }
    }

    [LoggerMessage(1111, LogLevel.Debug, "Replica {Replica} may still run, although its keyspace was dropped: {Reason}")]
    private static partial void LogNotEnded(ILogger logger, ReplicaAddress replica, string reason);

    [LoggerMessage(
        1112, LogLevel.Information,
        "Datacenter {Datacenter} has not confirmed that the replicas of the dropped keyspace '{Keyspace}' have stopped: {Reason}")]
    private static partial void LogNotTold(ILogger logger, DatacenterId datacenter, string keyspace, string reason);
}
