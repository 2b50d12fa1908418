using System.Runtime.CompilerServices;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Keyspaces that were split, or dropped and created again, since this client read the ring.</summary>
internal sealed partial class MultiDcClient : IBindableClient
{
    // Null: writes go to the keyspace that has the name now.
    private StrongBox<KeyspaceDescriptor?>? bound;
    private bool followsSplits;

    /// <summary>The only keyspace to which this client writes. Null if it is not bound, or not yet.</summary>
    public KeyspaceDescriptor? BoundKeyspace => bound?.Value;

    public bool GrantsLeasesInBatches => true;

    /// <summary>
    /// Returns a client that writes only to the keyspace of its first write, and never to a later one with the same name. The number of a
    /// lease means nothing there, or somebody else's lease.
    /// </summary>
    public MultiDcClient BindToFirstKeyspace() =>
        new(links, ring, router, options, time, jitter, guardedShards)
        {
            session = session,
            detours = detours,
            hasPriority = hasPriority,
            bound = new(BoundKeyspace),
            followsSplits = true,
        };

    IMultiDcClient IBindableClient.BindToFirstKeyspace() => BindToFirstKeyspace();

    public IMultiDcClient WritingOnlyTo(KeyspaceDescriptor keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var copy = (MultiDcClient)MemberwiseClone();
        (copy.bound, copy.followsSplits) = (new(keyspace), false);
        return copy;
    }

    private bool MayWriteTo(KeyspaceDescriptor keyspace)
    {
        if (bound is null || (bound.Value ??= keyspace).Group == keyspace.Group)
        {
            return true;
        }

        // Leases keep their numbers in a split.
        var follows = followsSplits && keyspace.DescendsFrom(bound.Value.Group) && keyspace.Origin == bound.Value.Origin;
        bound.Value = follows ? keyspace : bound.Value;
        return follows;
    }

    // Another process may have got a token from shards that this one does not know yet.
    private async ValueTask<KeyspaceDescriptor> CatchUpAsync(
        KeyspaceDescriptor known, string? group, CancellationToken cancellationToken) =>
        group is not null && Names.IncarnationOf(group) > known.Incarnation
            ? await ring.FindSuccessorAsync(known, cancellationToken).ConfigureAwait(false) ?? known : known;

    // A stream that has returned nothing yet can begin again in a new keyspace. After a split, any goes on: "read" gets its last item.
    private async IAsyncEnumerable<T> OfKeyspaceOrSuccessorAsync<T>(
        KeyspaceDescriptor keyspace, Func<KeyspaceDescriptor, T?, IAsyncEnumerable<T>> read,
        [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class
    {
        for (T? last = null; ;)
        {
            await using var items = read(keyspace, last).GetAsyncEnumerator(cancellationToken);
            while (true)
            {
                try
                {
                    if (!await items.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (MultiDcUnavailableException exception) when (exception.Reason == RejectionReason.UnknownKeyspace)
                {
                    if (await ring.FindSuccessorAsync(keyspace, cancellationToken).ConfigureAwait(false) is not { } successor
                        || (last is not null && !successor.DescendsFrom(keyspace.Group)))
                    {
                        throw;
                    }

                    keyspace = successor;
                    break;
                }

                yield return last = items.Current;
            }
        }
    }
}
