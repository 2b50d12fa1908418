using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;
using MultiDc.Server.Splits;

namespace MultiDc.Server.Control;

/// <summary>The calls of a split, through the silo's router. Any thread may use it.</summary>
internal sealed partial class RoutedSplitCalls(
    SystemShards shards, RingView view, IDatacenterLinks links, SiloAuthenticator gate, PumpResources resources, TimeProvider time,
    SplitFailures failures, ILogger<RoutedSplitCalls> logger) : ISplitCalls
{
    private const int MaxChangeAttempts = 8;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public async Task<SplitReply?> AskAsync(KeyspaceDescriptor group, int shard, SplitRequest request, TimeSpan timeout)
    {
        string? firstError = null;
        SignedReplica.OnScanError.Value = error => firstError ??= error;
        var reply = await shards.Router.ScanAsync(
            group.ShardAt(shard), group.FullPlaces, new(default, null, 1, default) { Split = request, HasPriority = true }, timeout);
        if (reply.Rejection is { } rejection)
        {
            var reason = firstError ?? rejection.Detail;
            LogNoAnswer(logger, group.ShardAt(shard), reason);
            failures.CallFailed(group.Name, $"shard {group.ShardAt(shard)}: {reason.Split('\n', 2)[0].TrimEnd()}");
        }

        return reply.Split as SplitReply;
    }

    /// <summary>Looks at all shards of a group.</summary>
    public Task<SplitReply?[]> LookAsync(KeyspaceDescriptor group) =>
        Task.WhenAll(Enumerable.Range(0, group.ShardCount).Select(shard => AskAsync(group, shard, new(), Patience)));

    /// <summary>Returns the error of a split that keeps failing, or null. It asks all silos, because any of them may drive it.</summary>
    public async Task<string?> FindStallAsync(string keyspace)
    {
        var answers = await Task.WhenAll(links.Datacenters.Select(datacenter =>
            CallAsync<IUsageGrain, ImmutableArray<SiloUsage>>(datacenter, static grain => grain.GetUsageAsync(), Patience)));
        return answers.Where(static silos => !silos.IsDefault).SelectMany(static silos => silos)
            .SelectMany(static silo => silo.StalledSplits ?? []).FirstOrDefault(split => split.Keyspace == keyspace)?.Error;
    }

    // The ring grain mends a ring that is damaged. This class cannot use it, because it may be in the silo that has just died.
    public async Task<RingSnapshot?> ChangeRingAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        for (var attempt = 0; attempt < MaxChangeAttempts; attempt++)
        {
            if (await shards.Router.ReadAsync(
                ShardId.Ring, shards.RingPlaces, RingShard.Key, Patience) is not ReadServed { Entry: { } entry }
                || RingSnapshotJson.Deserialize(entry.Value.Span) is not { } before || before.Founding != view.Ring.Founding)
            {
                return null;
            }

            var after = change(before);
            var result = after.Version == before.Version ? null : await shards.Router.WriteAsync(
                ShardId.Ring, shards.RingPlaces, new CompareAndSetOperation(RingShard.Key, entry.Value, RingSnapshotJson.Serialize(after)),
                Patience);
            if (result is null or Applied)
            {
                view.Learn(after);
                return after;
            }

            if (result is not Rejected { Reason: RejectionReason.PreconditionFailed })
            {
                break;
            }
        }

        return null;
    }

    public Task TellRingAsync(RingSnapshot ring) => Task.WhenAll(links.Datacenters.Select(datacenter =>
        CallAsync<IHomeRegisterGrain, bool>(datacenter, grain => grain.LearnRingAsync(ring, gate.Own), Patience / 2)));

    public Task PaceAsync(long bytes, TimeSpan took) =>
        Task.WhenAll(resources.RefillRate.WaitAsync(bytes, CancellationToken.None), Task.Delay(took, time));

    /// <summary>Calls a datacenter's grain. Default if it is down, or does not answer.</summary>
    public async Task<T?> CallAsync<TGrain, T>(DatacenterId datacenter, Func<TGrain, Task<T>> call, TimeSpan timeout)
        where TGrain : class, IGrainWithStringKey
    {
        // A split by size has no user whose ticket would travel with the call.
        RequestContext.Set(SignedReplica.ContextKey, gate.Own.Proof.ToArray());
        try
        {
            return links.TryGetLink(datacenter, out var link) && link.IsUp && link.TryGetGrain<TGrain>(datacenter.Value, out var grain)
                ? await call(grain).WaitAsync(timeout, time) : default;
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, datacenter, exception.Message);
            return default;
        }
    }

    [LoggerMessage(7310, LogLevel.Debug, "{Callee} has not served a call of a split: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, object callee, string reason);
}
