using MultiDc.Raft;

namespace MultiDc.Trials.Bench;

/// <summary>A kind of operation.</summary>
internal enum OperationKind
{
    /// <summary>Sets a key.</summary>
    Put,

    /// <summary>Reads a key, linearizably.</summary>
    Get,

    /// <summary>Reads a key and then sets it. Counts as one operation.</summary>
    ReadModifyWrite,

    /// <summary>Reads several keys in key order, each linearizably.</summary>
    Scan,

    /// <summary>Sets a new key.</summary>
    Insert,

    /// <summary>Calls a server that does nothing.</summary>
    Ping,

    /// <summary>Reads two accounts and writes both, in a transaction.</summary>
    Transfer,
}

/// <summary>A mix of operations. The letters are those of YCSB (Cooper et al., SoCC 2010).</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="ReadShare">The share of reads.</param>
/// <param name="Other">The kind of the other operations.</param>
/// <param name="UsualDistribution">The default distribution of keys.</param>
/// <param name="Read">The kind of the reads.</param>
internal sealed record Workload(string Name, double ReadShare, OperationKind Other, KeyDistribution UsualDistribution, OperationKind Read = OperationKind.Get)
{
    /// <summary>All workloads.</summary>
    public static readonly IReadOnlyList<Workload> All =
    [
        new("put", 0, OperationKind.Put, KeyDistribution.Uniform),
        new("get", 1, OperationKind.Put, KeyDistribution.Uniform),
        new("ycsb-a", 0.5, OperationKind.Put, KeyDistribution.Zipfian),
        new("ycsb-b", 0.95, OperationKind.Put, KeyDistribution.Zipfian),
        new("ycsb-c", 1, OperationKind.Put, KeyDistribution.Zipfian),
        new("ycsb-e", 0.95, OperationKind.Insert, KeyDistribution.Zipfian, OperationKind.Scan),
        new("ycsb-f", 0.5, OperationKind.ReadModifyWrite, KeyDistribution.Zipfian),
        new("transfer", 0, OperationKind.Transfer, KeyDistribution.Uniform),
        new("ping", 0, OperationKind.Ping, KeyDistribution.Uniform),
    ];

    /// <summary>Workloads of YCSB that this benchmark does not support, and why.</summary>
    public static readonly IReadOnlyDictionary<string, string> NotYet = new Dictionary<string, string>
    {
        ["ycsb-d"] = "ycsb-d reads what was inserted last; it is not part of this benchmark",
    };

    public OperationKind Next(IRandomSource random) => ReadShare >= 1 || (ReadShare > 0 && random.NextDouble() < ReadShare) ? Read : Other;
}
