using MultiDc.Grains;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Serving;

/// <summary>
/// Takes bundles from the other silos of its datacenter. Orleans hashes the name and the namespace, so they must stay. Only with
/// <see cref="ReleaseGate.ForwardedBundles"/>.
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

/// <summary>Sends the parts for another silo's replicas in one call. Where a replica runs is a guess; a wrong one costs a hop.</summary>
internal sealed partial class BundleForwarder(
    IServiceProvider services, ISiloTopology topology, IDatacenterLinks links, ILocalSiloDetails self, TimeProvider time,
    ILogger<BundleForwarder> logger) : GrainServiceClient<IBundleService>(services)
{
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(1);

    private volatile Neighbour[] neighbours = [];
    private int isRefreshing;

    /// <summary>The other silo that has run the replica lately. Null if none is known. Silos are asked only while this is called.</summary>
    public SiloAddress? FindSilo(string replica)
    {
        if (Interlocked.Exchange(ref isRefreshing, 1) == 0)
        {
            _ = Background.Begin(() => Task.Run(RefreshAsync));
        }

        return Array.Find(neighbours, one => one.Replicas.Contains(replica))?.Address;
    }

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

    private async Task RefreshAsync()
    {
        try
        {
            var others = topology.SilosOf(links.Local)
                .Where(silo => !silo.Address.Equals(self.SiloAddress) && ReleaseGate.ForwardedBundles.Admits(silo.Protocol) == true);
            neighbours = [.. (await Task.WhenAll(others.Select(AskAsync))).OfType<Neighbour>()];
            await Task.Delay(RefreshPeriod, time);
        }
        finally
        {
            Volatile.Write(ref isRefreshing, 0);
        }
    }

    private async Task<Neighbour?> AskAsync(SiloPlace silo)
    {
        var known = Array.Find(neighbours, one => one.Address.Equals(silo.Address));
        try
        {
            return await GetGrainService(silo.Address).ListAsync(known?.Version ?? -1).WaitAsync(RefreshPeriod, time) is var (version, keys)
                ? new(silo.Address, version, [.. keys])
                : known;
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, exception.Message);
            return null;
        }
    }

    [LoggerMessage(1793, LogLevel.Debug, "Silo {Silo} did not list its replicas: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string silo, string reason);

    private sealed record Neighbour(SiloAddress Address, long Version, HashSet<string> Replicas);
}
