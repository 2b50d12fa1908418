using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Reads a keyspace for the inspector, with the permissions of the console's visitor.</summary>
internal sealed class VisitorKeyspace(DataReader reader, KeyspaceDescriptor keyspace) : IInspectedKeyspace
{
    /// <summary>The page polls, so it does not count all keys of a large index.</summary>
    public const int CountLimit = 10_000;

    private const int KeysOfPage = 100;

    public Task<KeyspaceDescriptor> DescribeAsync(CancellationToken cancellationToken) => Task.FromResult(keyspace);

    public async IAsyncEnumerable<KeyValueEntry> ListAsync(
        string prefix, byte[]? after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var page = await reader.ListAsync(keyspace, Encoding.UTF8.GetBytes(prefix), after, KeysOfPage, cancellationToken);
            foreach (var entry in page)
            {
                yield return entry;
            }

            if (page.Count < KeysOfPage)
            {
                yield break;
            }

            after = page[^1].Key.ToArray();
        }
    }

    public Task<ShardPage> ReadShardAsync(ShardPageRequest request, CancellationToken cancellationToken) =>
        reader.ReadShardAsync(request, cancellationToken);

    public async Task<long> CountAsync(string prefix, CancellationToken cancellationToken) =>
        (await reader.ListAsync(keyspace, Encoding.UTF8.GetBytes(prefix), null, CountLimit, cancellationToken)).Count;
}
