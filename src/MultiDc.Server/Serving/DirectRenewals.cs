using System.Collections.Concurrent;
using System.Text;
using MultiDc.Client;
using MultiDc.Client.Identity;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Access;

namespace MultiDc.Server.Serving;

/// <summary>
/// Does for a holder of locks what its <see cref="LeaseKeeper"/> is late with. The calls carry the holder's name, so replicas check them as
/// they check its own.
/// </summary>
internal sealed class DirectRenewals(
    IDatacenterLinks links, RingCache ring, TicketIssuer issuer, TimeProvider time, ILogger<ShardRouter> logger)
{
    private const int MaxRouters = 256;
    private const int ReadsAtOnce = 32;

    // A router keeps its sessions, and each session belongs to one user.
    private readonly ConcurrentDictionary<(TicketHolder? Holder, string Name), ShardRouter> routers = new();

    /// <summary>Renews the leases, and then reads the keys. Several threads call <paramref name="answer"/> at once.</summary>
    public Task RenewAsync(Caller caller, RenewalRequest request, Action<RenewalAnswer> answer, CancellationToken cancellationToken)
    {
        var (router, locks) = (RouterOf(caller), request.Locks);
        return Task.WhenAll(Enumerable.Range(0, locks.Length).GroupBy(at => locks[at].Group).Select(async group =>
        {
            if (await FindAsync(group.Key, request.Timeout, cancellationToken) is not { } keyspace)
            {
                answer(new(RenewalOutcome.Failed, [.. group], "the silo does not know the keyspace"));
                return;
            }

            await Task.WhenAll(group.GroupBy(at => RingSnapshot.ShardOf(keyspace, KeyAt(at)))
                .Select(shard => RenewInAsync(keyspace, shard.Key, [.. shard])));
        }));

        byte[] KeyAt(int at) => Encoding.UTF8.GetBytes(locks[at].Key);

        async Task RenewInAsync(KeyspaceDescriptor keyspace, ShardId shard, int[] positions)
        {
            var renewal = new KeepAliveOperation(KeyAt(positions[0]), [.. positions.Select(at => locks[at].Lease)]);
            var result = await router.WriteAsync(shard, keyspace.FullPlaces, renewal, request.Timeout, cancellationToken);
            if (result is not AppliedKeepAlive applied)
            {
                // Only the parent of a split gives this refusal a revision.
                var isGone = result is Rejected { Reason: RejectionReason.UnknownKeyspace } unknown
                    && (await ring.FindSuccessorAsync(keyspace, cancellationToken))?.DescendsFrom(keyspace.Group) != true
                    && unknown.Revision is null;
                answer(new(isGone ? RenewalOutcome.Gone : RenewalOutcome.Failed, positions, $"{result}"));
                return;
            }

            var isLost = positions.ToLookup(at => applied.Lost.Contains(locks[at].Lease));
            foreach (var some in isLost)
            {
                answer(new(some.Key ? RenewalOutcome.Gone : RenewalOutcome.Renewed, [.. some]));
            }

            foreach (var some in isLost[false].Chunk(ReadsAtOnce))
            {
                await Task.WhenAll(some.Select(async at =>
                {
                    var read = await router.ReadAsync(shard, keyspace.FullPlaces, KeyAt(at), request.Timeout, cancellationToken);
                    if (read is ReadServed served && !When.ModifiedAt(locks[at].Key, locks[at].Token).HoldsOf(served.Entry))
                    {
                        answer(new(RenewalOutcome.Gone, [at]));
                    }
                }));
            }
        }
    }

    // In another keyspace of the same name, the number of a lease means nothing, or somebody else's lease.
    private async Task<KeyspaceDescriptor?> FindAsync(string group, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (found, _) = await ring.FindAsync(Names.KeyspaceOf(group), timeout, cancellationToken);
        found = found is null || IsOwn(found) ? found : await ring.FindSuccessorAsync(found, cancellationToken);
        return found is { HasRegisters: false } && IsOwn(found) && !Names.IsSystemKeyspace(group) ? found : null;

        bool IsOwn(KeyspaceDescriptor keyspace) => keyspace.Group == group || keyspace.DescendsFrom(group);
    }

    private ShardRouter RouterOf(Caller caller)
    {
        if (routers.Count > MaxRouters)
        {
            // Their calls go on, and their sessions expire.
            routers.Clear();
        }

        return routers.GetOrAdd((caller.Holder, caller.Name), who => new(
            who.Holder is { } holder ? new TicketedLinks(links, new VisitorTickets(issuer, who.Name, holder)) : links,
            new(), time, Random.Shared.NextDouble, logger)
        {
            DoubtPlaces = ring.DoubtPlaces,
        });
    }
}
