using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Trials.Bench;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>Starts both watchers.</summary>
internal sealed record WatchOrder : Order;

/// <summary>Starts so many puts and deletes per second.</summary>
internal sealed record StartChurnOrder(double Rate, ulong Seed) : Order;

/// <summary>Asks the leader of a shard to hand over to a datacenter. Returns whether it agreed.</summary>
internal sealed record ChangeLeaderOrder(int Shard, string Datacenter) : Order<bool>;

/// <summary>Stops the writes, and counts their results.</summary>
internal sealed record StopChurnOrder : Order<ChurnWrites>;

/// <summary>Waits for the end marks, and returns the watchers' events.</summary>
internal sealed record CollectEventsOrder(int Shards) : Order<ToldStream[]>;

/// <summary>
/// The writers and watchers of one datacenter. One watcher runs to the end. Another one ends and continues from its token all the time.
/// </summary>
internal sealed class ChurnPart(DrillSurroundings surroundings) : IDrillPart
{
    public const string Name = "churn";

    private const string Keyspace = "default";
    private const int Keys = 200;
    private const int MaxUnderWay = 2_000;
    private const int BatchesUntilResumed = 500;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PacerStep = TimeSpan.FromMilliseconds(1);

    private readonly TimeProvider time = TimeProvider.System;
    private readonly WatcherPair watchers = new(surroundings, surroundings.Prefix, BatchesUntilResumed);
    private readonly ConcurrentDictionary<long, int> appliedBySecond = new();
    private CancellationTokenSource writing = new();
    private Task writes = Task.CompletedTask;
    private long underWay;
    private long unknown;
    private long rejected;
    private long broken;

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case WatchOrder:
                await watchers.StartAsync(stop);
                return Answer.Done;
            case StartChurnOrder(var rate, var seed):
                writing = new();
                writes = Task.Run(() => WriteAsync(rate, seed, writing.Token), CancellationToken.None);
                return Answer.Done;
            case ChangeLeaderOrder change:
                return change.Answer(await ChangeLeaderAsync(new(Keyspace, change.Shard), new(change.Datacenter)));
            case StopChurnOrder rest:
                await writing.CancelAsync();
                await writes;
                var applied = appliedBySecond.OrderBy(static pair => pair.Key).Select(static pair => new[] { pair.Key, pair.Value });
                return rest.Answer(new([.. applied], unknown, rejected, broken));
            case MarkEndOrder end:
                await watchers.MarkEndAsync(end.Shards, stop);
                return Answer.Done;
            case CollectEventsOrder collect:
                return collect.Answer(await watchers.CollectAsync(collect.Shards, time, stop));
            default:
                return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await writing.CancelAsync();
        await watchers.DisposeAsync();
        writing.Dispose();
    }

    private async Task WriteAsync(double rate, ulong seed, CancellationToken stop)
    {
        var random = new SeededRandomSource(seed);
        var loop = new OpenLoop(time, time.GetTimestamp(), rate);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            await loop.WaitUntilAsync(loop.Take(), CancellationToken.None);
            if (Interlocked.Read(ref underWay) < MaxUnderWay)
            {
                Interlocked.Increment(ref underWay);
                _ = OneAsync($"{surroundings.Prefix}/{random.Next(0, Keys)}", random.Next(0, 5) == 0 ? null : $"{surroundings.Datacenter}-{i}");
            }
        }

        while (Interlocked.Read(ref underWay) > 0)
        {
            await Task.Delay(PacerStep, time, CancellationToken.None);
        }
    }

    private async Task OneAsync(string key, string? value)
    {
        try
        {
            switch (value is null ? await surroundings.Client.DeleteAsync(Keyspace, key, Timeout) : await surroundings.Client.PutAsync(Keyspace, key, value, Timeout))
            {
                case Applied:
                    appliedBySecond.AddOrUpdate((long)time.GetElapsedTime(surroundings.StartedAt).TotalSeconds, 1, static (_, count) => count + 1);
                    break;
                case Unknown:
                    Interlocked.Increment(ref unknown);
                    break;
                default:
                    Interlocked.Increment(ref rejected);
                    break;
            }
        }
        catch (Exception)
        {
            Interlocked.Increment(ref broken);
        }
        finally
        {
            Interlocked.Decrement(ref underWay);
        }
    }

    // Calls every replica, but only the leader does anything.
    private async Task<bool> ChangeLeaderAsync(ShardId shard, DatacenterId to)
    {
        var asked = await Task.WhenAll(surroundings.Links.FullDatacenters.Select(async datacenter =>
        {
            try
            {
                return surroundings.Links.TryGetLink(datacenter, out var link) && link.TryGetGrain<IReplicaGrain>(new ReplicaAddress(shard, datacenter).ToString(), out var replica)
                    && await replica.TransferLeadershipAsync(to).WaitAsync(Timeout, time);
            }
            catch (Exception exception) when (exception is TimeoutException or Orleans.Runtime.OrleansException)
            {
                return false;
            }
        }));
        return asked.Contains(true);
    }
}

/// <summary>The results of the writes of one datacenter.</summary>
/// <param name="AppliedBySecond">
/// Pairs of a second since the start of the drill, and the number of writes that were acknowledged in it.
/// </param>
/// <param name="Unknown">The number of writes that may have happened.</param>
/// <param name="Rejected">The number of rejected writes.</param>
/// <param name="Broken">The number of writes that ended with an exception.</param>
internal sealed record ChurnWrites(long[][] AppliedBySecond, long Unknown, long Rejected, long Broken);
