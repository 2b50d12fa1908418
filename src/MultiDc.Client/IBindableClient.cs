using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>A client that can keep locks from writing to a later keyspace with the name of theirs.</summary>
internal interface IBindableClient
{
    /// <inheritdoc cref="MultiDcClient.BoundKeyspace"/>
    KeyspaceDescriptor? BoundKeyspace { get; }

    /// <summary>True if a batch with a <see cref="NewLease"/> reaches the silos. An application's own client may drop it.</summary>
    bool GrantsLeasesInBatches { get; }

    /// <inheritdoc cref="MultiDcClient.BindToFirstKeyspace"/>
    IMultiDcClient BindToFirstKeyspace();
}
