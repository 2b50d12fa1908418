using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>The reads that <see cref="GrainInspector"/> needs. Commands use their client, and the console reads as its visitor.</summary>
internal interface IInspectedKeyspace
{
    Task<KeyspaceDescriptor> DescribeAsync(CancellationToken cancellationToken);

    /// <summary>The keys with a prefix, in order and without their values.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="after">A key with that prefix. It is skipped, with all keys before it.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    IAsyncEnumerable<KeyValueEntry> ListAsync(string prefix, byte[]? after, CancellationToken cancellationToken);

    /// <summary>Throws if the page is rejected.</summary>
    Task<ShardPage> ReadShardAsync(ShardPageRequest request, CancellationToken cancellationToken);

    /// <summary>Counts the keys with a prefix. It may stop at a limit, which must exceed the marks that a query accepts.</summary>
    Task<long> CountAsync(string prefix, CancellationToken cancellationToken);
}
