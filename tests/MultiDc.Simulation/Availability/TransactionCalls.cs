using MultiDc.Ring;
using MultiDc.Server.Replicas;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="RoutedTransactionCalls"/>, without the silo's credential.</summary>
internal sealed class TransactionCalls(Silo silo, KeyspaceDescriptor keyspace) : ITransactionCalls
{
    public KeyspaceDescriptor Keyspace => keyspace;

    public Task<WriteResult> WriteAsync(int shard, TransactionStep step, TimeSpan timeout) =>
        silo.Router.WriteAsync(keyspace.ShardAt(shard), keyspace.FullPlaces, step, timeout);
}
