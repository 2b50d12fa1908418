using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Serving;

/// <summary>
/// Hands out the parts of a bundle. A replica that runs here gets a <see cref="DirectCall"/>. Those of another silo share one call to it.
/// Any other gets an ordinary call, which silos of every release know.
/// </summary>
internal sealed class BundleParts(ActiveReplicas active, BundleReplies replies, IDatacenterLinks links, IOptions<MultiDcOptions> options)
{
    /// <param name="bundle">The bundle.</param>
    /// <param name="client">Who has sent it.</param>
    /// <param name="forwarder">Null if another silo has forwarded the bundle. So no bundle goes in circles.</param>
    public Task<BundleReply> ServeAsync(Bundle bundle, GrainId? client, BundleForwarder? forwarder)
    {
        if (bundle?.Parts is not { Length: > 0 and <= Bundle.MaxParts } parts)
        {
            throw new ArgumentException($"a bundle has 1 to {Bundle.MaxParts} parts", nameof(bundle));
        }

        // Check all parts before any is served.
        var calls = Array.ConvertAll(parts, part => (Request: RequestOf(part, bundle.Ticket), Here: FindHere(part.Replica)));
        var answers = new BundleAnswers(parts.Length);
        if (Array.Exists(calls, static call => call.Here is null))
        {
            var elsewhere = Enumerable.Range(0, parts.Length).Where(i => calls[i].Here is null);
            foreach (var silo in elsewhere.GroupBy(i => options.Value.ShowCallsToFilters ? null : forwarder?.FindSilo(parts[i].Replica)))
            {
                var isOneCall = silo.Key is not null && silo.Count() > 1;
                replies.Forwarded.Add(isOneCall ? 1 : silo.Count());
                var asked = isOneCall
                    ? forwarder!.Send(silo.Key!, bundle with { Parts = [.. silo.Select(i => parts[i])] }, client)
                    : silo.Select(i => CallAsync(parts[i].Replica, calls[i].Request, client));
                foreach (var (i, call) in silo.Zip(asked))
                {
                    _ = answers.AddAsync(i, call);
                }
            }
        }

        // Not on the grain's scheduler, which would serve all clients of the silo one after the other.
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

    private static object RequestOf(BundlePart? part, byte[]? ticket) => part switch
    {
        { Replica: not null, Writes: { } writes, Reads: null } => new WriteManyRequest(writes) { Ticket = ticket },
        { Replica: not null, Writes: null, Reads: { } reads } => new ReadManyRequest(reads) { Ticket = ticket },
        _ => throw new ArgumentException("a part of a bundle has a replica, and either writes or reads", nameof(part)),
    };

    // Null if the replica needs a message. The application's filters see only those.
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

    private async Task<object?> CallAsync(string key, object request, GrainId? client)
    {
        ClientAddresses.PassOn(client);
        return links.TryGetLink(links.Local, out var link) && link.TryGetGrain<IReplicaGrain>(key, out var replica)
            ? await DirectCall.AskAsync(replica, request)
            : throw new InvalidOperationException($"this silo cannot call its own datacenter, {links.Local}");
    }
}
