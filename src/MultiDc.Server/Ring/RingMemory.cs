using Microsoft.Extensions.DependencyInjection;
using MultiDc.Ring;
using Orleans.Storage;

namespace MultiDc.Server.Ring;

/// <summary>
/// The last ring that a datacenter has seen. It is kept in the silo's store, and in grain storage if there is one. So a silo that starts
/// while the other datacenters are down knows the keyspaces, and can activate its replicas. It is never the truth: the first ring that is
/// read from the ring's shard replaces it, whatever its version. A ring in grain storage counts only if this store wrote it.
/// </summary>
internal sealed partial class RingMemory(
    ReplicaRecords records, RingView view, TimeProvider time, ILogger<RingMemory> logger,
        [FromKeyedServices(RingMemory.StorageName)] IGrainStorage? storage = null)
{
    /// <summary>The name of the grain storage. If none with this name is registered, only the store keeps the ring.</summary>
    public const string StorageName = "multidc";

    private const string StateName = "ring";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly GrainState<RememberedRing> kept = new() { State = new() };

    private bool IsOurs => kept.State is { Ring.Length: > 0 } ring && ring.StoreId == records.StoreId;

    /// <summary>The newest saved ring. Null if there is none, or nothing answers.</summary>
    public async Task<RingSnapshot?> RecallAsync(GrainId grain)
    {
        var (own, other) = (await RecallFromStoreAsync(), await RecallFromStorageAsync(grain));
        return (other?.Version.Value > (own?.Version.Value ?? 0) ? other : own) is { } last ? last with { KnowsDropped = false } : null;
    }

    private async Task<RingSnapshot?> RecallFromStoreAsync()
    {
        try
        {
            return await view.GetStoredAsync().AsTask().WaitAsync(Patience, time);
        }
        catch (Exception exception)
        {
            LogNotRecalled(logger, exception.Message);
            return null;
        }
    }

    private async Task<RingSnapshot?> RecallFromStorageAsync(GrainId grain)
    {
        if (storage is null)
        {
            return null;
        }

        try
        {
            await storage.ReadStateAsync(StateName, grain, kept).WaitAsync(Patience, time);
            return IsOurs ? RingSnapshotJson.Deserialize(kept.State!.Ring) : null;
        }
        catch (Exception exception)
        {
            LogNotRecalled(logger, exception.Message);
            return null;
        }
    }

    /// <summary>Saves a ring from the ring's shard in this silo's store, unless a newer one is there.</summary>
    public async Task KeepInStoreAsync(RingSnapshot ring)
    {
        try
        {
            // Do not wait long: a changed ring must reach callers soon. If the store is slow, it saves the next one.
            await view.StoreAsync(ring).AsTask().WaitAsync(Patience, time);
        }
        catch (Exception exception)
        {
            LogNotKept(logger, ring.Version.Value, exception.Message);
        }
    }

    /// <summary>Saves a ring from the ring's shard, unless a newer one of this store is saved.</summary>
    public async Task KeepAsync(GrainId grain, RingSnapshot ring)
    {
        await KeepInStoreAsync(ring);
        if (storage is null || (IsOurs && kept.State!.Version >= ring.Version.Value))
        {
            return;
        }

        var before = kept.State;
        try
        {
            kept.State = new() { StoreId = records.StoreId, Version = ring.Version.Value, Ring = RingSnapshotJson.Serialize(ring) };
            await storage.WriteStateAsync(StateName, grain, kept);
        }
        catch (Exception exception)
        {
            // Another activation has written it, or the storage is down. The next refresh tries again, from what is stored then.
            kept.State = before;
            LogNotKept(logger, ring.Version.Value, exception.Message);
            await RecallFromStorageAsync(grain);
        }
    }

    [LoggerMessage(1104, LogLevel.Debug, "Cannot read the last known ring: {Reason}")]
    private static partial void LogNotRecalled(ILogger logger, string reason);

    [LoggerMessage(1105, LogLevel.Debug, "Cannot save ring version {Version}: {Reason}")]
    private static partial void LogNotKept(ILogger logger, ulong version, string reason);
}

/// <summary>A ring in grain storage.</summary>
[GenerateSerializer, Alias("MultiDc.RememberedRing")]
internal sealed class RememberedRing
{
    /// <summary>The store of the silo that saw it.</summary>
    [Id(0)]
    public Guid StoreId { get; set; }

    /// <summary>Its version.</summary>
    [Id(1)]
    public ulong Version { get; set; }

    /// <summary>The ring as the ring's shard holds it.</summary>
    [Id(2)]
    public byte[] Ring { get; set; } = [];
}
