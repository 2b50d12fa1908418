using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Client.Health;

/// <summary>Checks whether this process can read and write, and whether anything of the system is missing.</summary>
internal sealed class MultiDcHealthCheck(IDatacenterLinks links, RingCache ring, ShardRouter router, ISiloCondition? silo,
    TimeProvider time) : IHealthCheck
{
    // If there are more shards, each check looks at different ones.
    private const int MaxShards = 64;

    // The time for the shards. If a call still hangs then, the check ends.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var enough = new CancellationTokenSource(Longest, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(enough.Token, cancellationToken);
        try
        {
            return await CheckAsync(context.Registration.FailureStatus, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(context.Registration.FailureStatus, $"no answer within {Longest.TotalSeconds} s");
        }
    }

    private async Task<HealthCheckResult> CheckAsync(HealthStatus unhealthy, CancellationToken cancellationToken)
    {
        var deadline = new Deadline(time, Patience);
        var ways = links.Datacenters.Select(datacenter =>
            (Datacenter: datacenter, Link: links.TryGetLink(datacenter, out var link) ? link : null)).ToArray();
        var data = ways.ToDictionary(static way => way.Datacenter.Value, static object (way) =>
            way.Link is { IsUp: true } ? "up" : way.Link?.Trouble ?? "it does not answer");
        var away = ways.Where(static way => way.Link is not { IsUp: true })
            .Select(way => $"datacenter {way.Datacenter}: {data[way.Datacenter.Value]}").ToArray();
        var trouble = silo?.Problem;
        if (trouble is { IsForGood: true } failure)
        {
            return new(unhealthy, failure.Problem, null, data);
        }

        var (snapshot, problem) = await ring.GetAsync(deadline.Remaining, cancellationToken).ConfigureAwait(false);
        if (snapshot is null)
        {
            return new(unhealthy, problem!.Detail, null, data);
        }

        var (stopped, lacks, looked) = await CheckShardsAsync(snapshot, deadline, cancellationToken).ConfigureAwait(false);
        if (stopped.Length > 0)
        {
            // An election in one shard is no reason to take this process out of service.
            var status = stopped.Length == looked ? unhealthy : HealthStatus.Degraded;
            return new(status, string.Join("; ", stopped.Concat(away)), null, data);
        }

        string[] missing = trouble is { } one ? [one.Problem, .. away, .. lacks] : [.. away, .. lacks];
        return missing.Length > 0 ? HealthCheckResult.Degraded($"the service is available, but {string.Join("; ", missing)}", null, data)
            : HealthCheckResult.Healthy(null, data);
    }

    // A keyspace of registers counts as one shard. It goes on although it lacks an acceptor.
    private async Task<(string[] Stopped, string[] Lacks, int Looked)> CheckShardsAsync(
        RingSnapshot snapshot, Deadline deadline, CancellationToken cancellationToken)
    {
        var shards = snapshot.Keyspaces.SelectMany(static keyspace =>
            Enumerable.Range(0, keyspace.ShardCount).Select(number => (Keyspace: keyspace, Number: number))).ToArray();
        if (shards.Length > MaxShards)
        {
            Random.Shared.Shuffle(shards);
        }

        var check = new ShardCheck(links, router, time);
        var patience = deadline.Remaining;
        var found = await Task.WhenAll(shards.Take(MaxShards).Select(shard => CheckOneAsync(shard.Keyspace, shard.Number)))
            .ConfigureAwait(false);
        return ([.. found.Select(static one => one.Stop).OfType<string>()], [.. found.SelectMany(static one => one.Lacks)], found.Length);

        async Task<(string? Stop, string[] Lacks)> CheckOneAsync(KeyspaceDescriptor keyspace, int number)
        {
            if (!keyspace.HasRegisters)
            {
                var problem = await check.FindProblemAsync(keyspace, number, patience, cancellationToken).ConfigureAwait(false);
                return (problem is null ? null : $"shard {keyspace.ShardAt(number)} has no leader: {problem}", []);
            }

            var (serves, lacks) = await check.CheckAcceptorsAsync(keyspace, patience / 2, cancellationToken).ConfigureAwait(false);
            return (serves ? null : $"keyspace {keyspace.Name} has no majority of its acceptors: {string.Join(", ", lacks)}", lacks);
        }
    }
}
