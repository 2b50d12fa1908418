using System.Runtime.CompilerServices;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Keyspaces that were dropped and created again since this client read the ring.</summary>
internal sealed partial class MultiDcClient : IBindableClient
{
    // Null: writes go to the keyspace that has the name now.
    private StrongBox<KeyspaceDescriptor?>? bound;

    /// <summary>The only keyspace to which this client writes. Null if it is not bound, or not yet.</summary>
    public KeyspaceDescriptor? BoundKeyspace => bound?.Value;

    /// <summary>
    /// Returns a client that writes only to the keyspace of its first write, and never to a later one with the same name. The number of a
    /// lease means nothing there, or somebody else's lease.
    /// </summary>
    public MultiDcClient BindToFirstKeyspace() =>
        new(links, ring, router, options, time, jitter, expiringPuts, guardedShards)
        {
            session = session,
            detours = detours,
            hasPriority = hasPriority,
            bound = new(BoundKeyspace),
        };

    IMultiDcClient IBindableClient.BindToFirstKeyspace() => BindToFirstKeyspace();

    public IMultiDcClient WritingOnlyTo(KeyspaceDescriptor keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var copy = (MultiDcClient)MemberwiseClone();
        copy.bound = new(keyspace);
        return copy;
    }

    private bool MayWriteTo(KeyspaceDescriptor keyspace) => bound is null || (bound.Value ??= keyspace).Group == keyspace.Group;

    // A stream that has returned nothing yet can begin again in the new keyspace.
    private async IAsyncEnumerable<T> OfKeyspaceOrSuccessorAsync<T>(
        KeyspaceDescriptor keyspace, Func<KeyspaceDescriptor, IAsyncEnumerable<T>> read,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var items = read(keyspace).GetAsyncEnumerator(cancellationToken);
        try
        {
            bool hasItem;
            try
            {
                hasItem = await items.MoveNextAsync().ConfigureAwait(false);
            }
            catch (MultiDcUnavailableException exception) when (exception.Reason == RejectionReason.UnknownKeyspace)
            {
                if (await ring.FindSuccessorAsync(keyspace, cancellationToken).ConfigureAwait(false) is not { } successor)
                {
                    throw;
                }

                await items.DisposeAsync().ConfigureAwait(false);
                items = read(successor).GetAsyncEnumerator(cancellationToken);
                hasItem = await items.MoveNextAsync().ConfigureAwait(false);
            }

            for (; hasItem; hasItem = await items.MoveNextAsync().ConfigureAwait(false))
            {
                yield return items.Current;
            }
        }
        finally
        {
            await items.DisposeAsync().ConfigureAwait(false);
        }
    }
}
