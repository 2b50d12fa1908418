using System.Collections.Immutable;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace MultiDc.Grains;

/// <summary>
/// Gives a keyspace of registers new acceptors. The grain of <see cref="IRingGrain"/> does this, with the same key.
/// </summary>
[Alias("MultiDc.IRebuildGrain"), DefaultGrainType("ring")]
internal interface IRebuildGrain : IGrainWithStringKey
{
    /// <summary>
    /// Begins a rebuild, which goes on in this datacenter after the call. It replaces any earlier one that has not finished. The keyspace
    /// pauses while its keys are copied. If the rebuild fails then, the keyspace stays paused until another one finishes.
    /// </summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="datacenters">The datacenters of the new acceptors. Empty: those of the present ones.</param>
    [AlwaysInterleave, Alias("BeginRebuild")]
    Task<RebuildReport> BeginRebuildAsync(string keyspace, ImmutableArray<DatacenterId> datacenters);

    /// <summary>Returns how far a rebuild is. Waits up to a second for its end.</summary>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="generation">See <see cref="RebuildReport.Generation"/>.</param>
    [AlwaysInterleave, Alias("GetRebuild")]
    Task<RebuildReport> GetRebuildAsync(string keyspace, ulong generation);
}

/// <summary>How far a rebuild is.</summary>
/// <param name="Failure">Why nothing else is known. Otherwise null.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RebuildReport")]
internal sealed record RebuildReport([property: Id(0)] WriteResult? Failure)
{
    /// <summary>The datacenter that runs it.</summary>
    [Id(1)]
    public DatacenterId Datacenter { get; init; }

    /// <summary>The generation of its new acceptors. No other rebuild has it.</summary>
    [Id(2)]
    public ulong Generation { get; init; }

    /// <summary>The number of keys that it has copied, including deleted ones. Null: it has not paused the keyspace.</summary>
    [Id(3)]
    public long? CopiedKeys { get; init; }

    /// <summary>How it has ended. Null while it runs.</summary>
    [Id(4)]
    public OperatorReply? Outcome { get; init; }
}
