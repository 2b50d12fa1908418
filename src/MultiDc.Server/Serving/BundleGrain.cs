using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <inheritdoc/>
/// <remarks>
/// Every silo has an activation of its own. It checks no rights. A replica that runs here gets its part as a <see cref="DirectCall"/>, any
/// other one as an ordinary call, which silos of every release know.
/// </remarks>
[GrainType(ClientAddresses.BundleGrainType), NearbyPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class BundleGrain(ActiveReplicas active, BundleReplies replies, IDatacenterLinks links, IOptions<MultiDcOptions> options)
    : Grain, IBundleGrain
{
    public Task<BundleReply> SendAsync(Bundle bundle)
    {
        if (bundle?.Parts is not { Length: > 0 and <= Bundle.MaxParts } parts)
        {
            throw new ArgumentException($"a bundle has 1 to {Bundle.MaxParts} parts", nameof(bundle));
        }

        // Check all parts before any is served.
        var calls = Array.ConvertAll(parts, part => (Request: RequestOf(part, bundle.Ticket), Here: FindHere(part.Replica)));
        var (answers, client) = (new BundleAnswers(parts.Length), ClientAddresses.CurrentSource);
        for (var i = 0; i < parts.Length; i++)
        {
            if (calls[i].Here is null)
            {
                _ = answers.AddAsync(i, ForwardAsync(parts[i].Replica, calls[i].Request, client));
            }
        }

        // Not on this grain's scheduler, which would serve all clients of the silo one after the other.
        return Task.Run(() =>
        {
            using (PumpWakes.Together())
            {
                for (var i = 0; i < calls.Length; i++)
                {
                    if (calls[i].Here is { } replica)
                    {
                        _ = answers.AddAsync(i, DirectCall.MakeAsync(replica, calls[i].Request, client));
                    }
                }
            }

            return replies.ReplyAsync(answers);
        });
    }

    public Task<BundleReply> CollectAsync(Guid rest) => replies.CollectAsync(rest);

    private static object RequestOf(BundlePart? part, byte[]? ticket) => part switch
    {
        { Replica: not null, Writes: { } writes, Reads: null } => new WriteManyRequest(writes) { Ticket = ticket },
        { Replica: not null, Writes: null, Reads: { } reads } => new ReadManyRequest(reads) { Ticket = ticket },
        _ => throw new ArgumentException("a part of a bundle has a replica, and either writes or reads", nameof(part)),
    };

    // Null if the replica needs an ordinary call. The application's filters see only those.
    private ReplicaGrain? FindHere(string key)
    {
        // The system's own shards serve only silos. A client's request must not arrive there as if it came from one.
        if (Names.IsSystemKeyspace(key))
        {
            throw new UnauthorizedAccessException($"'{key}' belongs to the system, and takes no bundles");
        }

        return !options.Value.ShowCallsToFilters && active.Find(key) is { } replica ? replica
            : ReplicaAddress.TryParse(key, out var address) && address.Datacenter == links.Local ? null
            : throw new ArgumentException($"'{key}' is not a replica of datacenter {links.Local}", nameof(key));
    }

    private async Task<object?> ForwardAsync(string key, object request, GrainId? client)
    {
        ClientAddresses.PassOn(client);
        return links.TryGetLink(links.Local, out var link) && link.TryGetGrain<IReplicaGrain>(key, out var replica)
            ? await DirectCall.AskAsync(replica, request)
            : throw new InvalidOperationException($"this silo cannot call its own datacenter, {links.Local}");
    }
}
