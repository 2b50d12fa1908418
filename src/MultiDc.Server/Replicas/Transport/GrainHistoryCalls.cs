using System.Collections.Concurrent;
using MultiDc.Routing.Bulk;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Sends the requests for watch history of all replicas of a silo, as grain calls. Large pages are bulk data, so they do not delay
/// heartbeats and small writes. Each replica has one request at a time, which bounds the queues here.
/// </summary>
internal sealed class GrainHistoryCalls(
    IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time) : IHistoryCalls
{
    // For each datacenter. So many first pages together are still light traffic, see BulkLimits.
    private const int MaxCalls = 64;

    private readonly ConcurrentDictionary<DatacenterId, Way> ways = new();

    public TimeSpan DistanceTo(DatacenterId datacenter)
    {
        if (datacenter == links.Local)
        {
            return TimeSpan.Zero;
        }

        return links.TryGetLink(datacenter, out var link) && link.Distance is { } distance ? distance : TimeSpan.MaxValue;
    }

    public async Task<OlderChanges?> AskAsync(ReplicaAddress peer, OlderChangesRequest request, CancellationToken stop)
    {
        var way = ways.GetOrAdd(peer.Datacenter, static (_, time) => new(new(MaxCalls), new(time)), time);
        await way.Calls.WaitAsync(stop);
        try
        {
            if (!links.TryGetLink(peer.Datacenter, out var link) || !link.IsUp
                || !link.TryGetGrain<IReplicaPeerGrain>(peer.ToString(), out var grain))
            {
                return null;
            }

            return await SendAsync(link, way.Pages, grain, request).WaitAsync(stop);
        }
        finally
        {
            way.Calls.Release();
        }
    }

    private async Task<OlderChanges?> SendAsync(IDatacenterLink link, CallWindow pages, IReplicaPeerGrain peer, OlderChangesRequest request)
    {
        if (link is not SameClusterLink || link.Datacenter == links.Local || request.MaxBytes <= Pump.HistoryFetchPlan.FirstPageBytes)
        {
            return await CallAsync();
        }

        // A stretched cluster has no connection for bulk calls.
        var begun = await pages.TryBeginAsync(
            request.MaxBytes, OlderChangesRequest.Timeout / 2, isPaced: false, CallAsync, () => peer.ProbeAsync([], gate.Own));
        return await (begun ?? throw new TimeoutException("the request has waited too long for the network"));

        Task<OlderChanges?> CallAsync() =>
            peer.GetOlderChangesAsync(request, gate.Own).WaitAsync(OlderChangesRequest.Timeout, time, link.Lost);
    }

    private sealed record Way(SemaphoreSlim Calls, CallWindow Pages);
}
