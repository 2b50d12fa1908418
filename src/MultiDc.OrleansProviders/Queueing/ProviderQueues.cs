using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Queueing;

/// <summary>The queues of a host. Each keyspace has its own, so one that is unavailable delays no other.</summary>
internal sealed class ProviderQueues(IServiceProvider services, IOptions<SiloMessagingOptions> messaging, ProviderMetrics metrics)
{
    /// <summary>As many writes as a client may have in progress on eight shards. Far datacenters need them all.</summary>
    public const int Places = 2048;

    public const int MaxWaitingCalls = 500_000;

    // Timers and deactivations write too, and have no caller who gives up.
    private static readonly TimeSpan LeastPatience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MostPatience = TimeSpan.FromDays(1);

    private readonly ConcurrentDictionary<(IMultiDcClient Client, string Keyspace, QueueKind Kind), CallQueue> queues = new();

    /// <inheritdoc cref="CallQueue.Jitter"/>
    public Func<double> Jitter { get; init; } = Random.Shared.NextDouble;

    /// <summary>A keyspace whose calls wait in one of its queues.</summary>
    public MultiDcKeyspace Open(IMultiDcClient client, string keyspace, CallKind reads, QueueKind kind)
    {
        var patience = TimeSpan.FromTicks(Math.Clamp(messaging.Value.ResponseTimeout.Ticks, LeastPatience.Ticks, MostPatience.Ticks));
        var time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        var queue = queues.GetOrAdd(
            (client, keyspace, kind), _ => new(Places, MaxWaitingCalls, patience, time, metrics) { Jitter = Jitter });
        return new QueuedClient(kind == QueueKind.Priority ? client.WithPriority() : client, queue, reads).Keyspace(keyspace);
    }
}
