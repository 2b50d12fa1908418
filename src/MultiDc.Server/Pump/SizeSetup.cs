namespace MultiDc.Server.Pump;

/// <summary>What a replica needs to keep its size over restarts.</summary>
/// <param name="Lanes">The silo's bounds for counting.</param>
/// <param name="Load">Reads the replica's <see cref="SizeRecord"/>.</param>
/// <param name="Save">Replaces it.</param>
/// <param name="MaxBytes">The shard's quota, if it has one.</param>
internal sealed record SizeSetup(
    CountLanes Lanes, Func<ValueTask<ReadOnlyMemory<byte>?>> Load, Func<ReadOnlyMemory<byte>, ValueTask> Save, Func<long?> MaxBytes);
