using MultiDc.Grains;
using MultiDc.Server.Replicas.Transport;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Serving;

/// <summary>
/// Takes bundles from the other silos of its datacenter. Orleans hashes the name and the namespace, so they must stay.
/// </summary>
[Alias("MultiDc.IBundleService")]
internal interface IBundleService : IGrainService
{
    [Alias("Send")]
    Task<BundleReply> SendAsync(Bundle bundle, GrainId? client);

    [Alias("Collect")]
    Task<BundleReply> CollectAsync(Guid rest);

    /// <summary>The keys of the silo's replicas. Null if they still have this version.</summary>
    [Alias("List")]
    Task<SiloReplicas?> ListAsync(long knownVersion);
}

/// <inheritdoc/>
internal sealed class BundleService(
    GrainId id, Silo silo, ILoggerFactory loggers, BundleParts parts, BundleReplies replies, ActiveReplicas active)
    : GrainService(id, silo, loggers), IBundleService
{
    public Task<BundleReply> SendAsync(Bundle bundle, GrainId? client) => parts.ServeAsync(bundle, client, forwarder: null);

    public Task<BundleReply> CollectAsync(Guid rest) => replies.CollectAsync(rest);

    public Task<SiloReplicas?> ListAsync(long knownVersion) => Task.FromResult(active.ListSince(knownVersion));
}

/// <summary>Asks another silo for the keys of its replicas.</summary>
internal sealed class ReplicaListClient(IServiceProvider services) : GrainServiceClient<IBundleService>(services)
{
    public Task<SiloReplicas?> ListAsync(SiloAddress silo, long knownVersion) => GetGrainService(silo).ListAsync(knownVersion);
}

/// <summary>Sends the parts for another silo's replicas in one call.</summary>
internal sealed class BundleForwarder(IServiceProvider services, NeighbourReplicas neighbours)
    : GrainServiceClient<IBundleService>(services)
{
    /// <inheritdoc cref="NeighbourReplicas.FindSilo"/>
    public SiloAddress? FindSilo(string replica) =>
        ReplicaAddress.TryParse(replica, out var address) ? neighbours.FindSilo(address)?.Address : null;

    /// <summary>Returns a <see cref="PartAnswer"/> for each part. A late one holds up no other.</summary>
    public IEnumerable<Task<object?>> Send(SiloAddress silo, Bundle bundle, GrainId? client)
    {
        var answers = Array.ConvertAll(bundle.Parts, static _ => new TaskCompletionSource<object?>());
        _ = SendAsync();
        return answers.Select(static answer => answer.Task);

        async Task SendAsync()
        {
            try
            {
                var service = GetGrainService(silo);
                for (var call = service.SendAsync(bundle, client); call is not null;)
                {
                    var reply = await call.ConfigureAwait(false);
                    Array.ForEach(reply.Answers, answer => answers[answer.Part].SetResult(answer));
                    call = reply.Rest is { } rest ? service.CollectAsync(rest) : null;
                }
            }
            catch (Exception exception)
            {
                Array.ForEach(answers, answer => answer.TrySetException(exception));
            }
        }
    }
}
