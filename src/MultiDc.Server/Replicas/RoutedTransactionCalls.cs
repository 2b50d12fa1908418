using MultiDc.Ring;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Replicas;

/// <summary>Sends the steps of transactions with the silo's own router and credential. It follows the ring when replicas move.</summary>
/// <param name="group">The name of the keyspace's shards.</param>
/// <param name="view">What the silo knows of the ring.</param>
/// <param name="shards">Has the router.</param>
internal sealed class RoutedTransactionCalls(string group, RingView view, SystemShards shards) : ITransactionCalls
{
    public KeyspaceDescriptor? Keyspace => view.FindGroup(group);

    public async Task<WriteResult> WriteAsync(int shard, TransactionStep step, TimeSpan timeout)
    {
        if (Keyspace is not { } keyspace)
        {
            return new Rejected(RejectionReason.NotReady, "this silo does not know the keyspace");
        }

        try
        {
            return await shards.Router.WriteAsync(keyspace.ShardAt(shard), keyspace.FullPlaces, step, timeout).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            return new Unknown("the silo stops");
        }
    }
}
