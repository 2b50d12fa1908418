using MultiDc.Grains;

namespace MultiDc.Simulation.Transactions;

/// <summary>One write of a client: what the client was told, and what the logs say.</summary>
internal sealed class ClientWrite(WriteOperation operation, TimeSpan begunAt)
{
    public WriteOperation Operation => operation;

    public TimeSpan BegunAt => begunAt;

    /// <summary>Null while the client waits.</summary>
    public WriteResult? Told { get; set; }

    /// <summary>For each step, the value of its key after it. Null unless the write is committed.</summary>
    public string?[]? Values { get; set; }

    /// <summary>The position of each value that it has written.</summary>
    public Dictionary<KeyRecord, int> Written { get; } = [];

    public IReadOnlyList<WriteOperation> Steps => operation is BatchOperation batch ? batch.Then : [operation];

    public static bool IsSuccess(WriteResult? result) => result is Applied and not AppliedBatch { Succeeded: false };

    public override string ToString() => TransactionText.Of(operation);
}
