using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.Ring;

namespace MultiDc.Trials.Bench;

/// <summary>Finds the keyspace of a benchmark, for those who need its shards.</summary>
internal static class BenchKeyspace
{
    /// <exception cref="CommandException">There is no such keyspace, or no datacenter answers.</exception>
    public static async Task<KeyspaceDescriptor> FindAsync(IMultiDcClient client, string keyspace, CancellationToken stop)
    {
        var keyspaces = await client.ListKeyspacesAsync(stop).ConfigureAwait(false)
            ?? throw new CommandException(ExitCode.Unavailable, "no datacenter lists the keyspaces");
        return keyspaces.FirstOrDefault(each => each.Name == keyspace)
            ?? throw new CommandException(ExitCode.Rejected, $"there is no keyspace '{keyspace}'");
    }

    /// <summary>Otherwise only the transfers within one shard would succeed, and their rate would look like a result.</summary>
    /// <exception cref="CommandException">The keyspace refuses transactions over its shards.</exception>
    public static async Task RequireTransactionsAsync(IMultiDcClient client, string keyspace, CancellationToken stop)
    {
        if (await FindAsync(client, keyspace, stop).ConfigureAwait(false) is { ShardCount: > 1, HasTransactions: false })
        {
            throw new CommandException(
                ExitCode.Rejected, $"transfers between shards need transactions: multidc keyspace alter {keyspace} --transactions on");
        }
    }
}
