using MultiDc.Ring;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Transactions;

/// <summary>How a replica reaches the other shards of its keyspace.</summary>
internal interface ITransactionCalls
{
    /// <summary>The keyspace, as far as this silo knows. Null if it does not.</summary>
    KeyspaceDescriptor? Keyspace { get; }

    /// <summary>Writes to the leader of a shard, at most once however often it is sent. It ends in time, and never throws.</summary>
    Task<WriteResult> WriteAsync(int shard, TransactionStep step, TimeSpan timeout);
}
