using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Trials.Bench;

/// <summary>Deals the leaders of a keyspace to datacenters. Elections may put them anywhere, and their places change the figures.</summary>
internal sealed class LeaderPlacer(IMultiDcClient client, IDatacenterLinks? links, TimeProvider time, TimeSpan timeout)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="CommandException">A leader has not moved in time, or cannot be in such a datacenter.</exception>
    public async Task PlaceAsync(string keyspace, IReadOnlyList<DatacenterId> datacenters, CancellationToken stop)
    {
        var descriptor = await BenchKeyspace.FindAsync(client, keyspace, stop).ConfigureAwait(false);
        if (datacenters.Except(descriptor.Datacenters).ToArray() is [var stranger, ..])
        {
            throw new CommandException(ExitCode.Rejected, $"keyspace '{keyspace}' has no replicas in datacenter '{stranger}'");
        }

        await Task.WhenAll(Enumerable.Range(0, descriptor.ShardCount).Select(
            number => PlaceAsync(descriptor.ShardAt(number), datacenters[number % datacenters.Count], stop))).ConfigureAwait(false);
    }

    private async Task PlaceAsync(ShardId shard, DatacenterId to, CancellationToken stop)
    {
        var startedAt = time.GetTimestamp();
        while (await AdvanceAsync(shard, to, stop).ConfigureAwait(false) is { } problem)
        {
            if (time.GetElapsedTime(startedAt) >= timeout)
            {
                throw new CommandException(ExitCode.Unavailable, $"the leader of {shard} has not moved to {to}: {problem}");
            }

            await Task.Delay(Pause, time, stop).ConfigureAwait(false);
        }
    }

    // Null if the leader is there. Otherwise this asks it to move, and returns what is in the way.
    private async Task<string?> AdvanceAsync(ShardId shard, DatacenterId to, CancellationToken stop)
    {
        try
        {
            var status = await ReplicaOf(shard, to).GetStatusAsync().WaitAsync(CallTimeout, time, stop).ConfigureAwait(false);
            if (status.Leader is not { } leader)
            {
                return "there is none";
            }

            if (leader == to)
            {
                return null;
            }

            await ReplicaOf(shard, leader).TransferLeadershipAsync(to).WaitAsync(CallTimeout, time, stop).ConfigureAwait(false);
            return SlowSilos.DescribeRefusing([status], to).FirstOrDefault() ?? $"it is in {leader}";
        }
        catch (Exception exception)
        {
            stop.ThrowIfCancellationRequested();
            return exception.Message;
        }
    }

    private IReplicaGrain ReplicaOf(ShardId shard, DatacenterId datacenter) =>
        links is not null && links.TryGetLink(datacenter, out var link)
        && link.TryGetGrain<IReplicaGrain>(new ReplicaAddress(shard, datacenter).ToString(), out var replica)
            ? replica
            : throw new InvalidOperationException($"datacenter {datacenter} is not connected");
}
