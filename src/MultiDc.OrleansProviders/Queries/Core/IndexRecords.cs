namespace MultiDc.OrleansProviders.Queries.Core;

/// <summary>How far the build of an index has come in one shard, so that another silo can continue. This is a stored format.</summary>
/// <param name="Group">The shards of the keyspace, which a split replaces.</param>
/// <param name="Generation">The generation of the shard's tracker.</param>
/// <param name="After">The last key whose entry is written.</param>
/// <param name="States">The number of states up to that key.</param>
internal sealed record BuildProgress(string Group, ulong Generation, byte[] After, long States)
{
    /// <summary>After a reset, the entries that were already written may be gone.</summary>
    public bool IsOf(string group, Revision generation) => Group == group && Generation == generation.Value;
}

/// <summary>The silo that builds and repairs an index. The key expires unless that silo renews it. This is a stored format.</summary>
/// <param name="Id">Identifies the process.</param>
/// <param name="Silo">The name of the silo.</param>
/// <param name="Problem">Why its last attempt has not finished. Null if it has.</param>
/// <param name="HasUnreadableState">True if the problem is a marked state that cannot be indexed.</param>
internal sealed record WorkerRecord(Guid Id, string Silo, string? Problem, bool HasUnreadableState = false);

/// <summary>What the daily audit of an index has found. The key expires when the next one is due. This is a stored format.</summary>
/// <param name="Missing">The states that it has found with neither an entry nor a mark. It stops at the first of them.</param>
/// <param name="Obsolete">The entries that no longer matched their state.</param>
internal sealed record AuditRecord(long Missing, long Obsolete);
