using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>A client that can keep locks from writing to a later keyspace with the name of theirs.</summary>
internal interface IBindableClient
{
    /// <inheritdoc cref="MultiDcClient.BoundKeyspace"/>
    KeyspaceDescriptor? BoundKeyspace { get; }

    /// <summary>True if all known silos can apply a batch with a <see cref="NewLease"/>.</summary>
    bool GrantsLeasesInBatches { get; }

    /// <inheritdoc cref="MultiDcClient.BindToFirstKeyspace"/>
    IMultiDcClient BindToFirstKeyspace();
}
