using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.CommandLine;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Host.Silo;

/// <summary>
/// Refuses a second silo with <see cref="SiloClustering.Single"/>. Without a shared membership table, it would form an Orleans cluster of
/// its own behind the same gateway address.
/// </summary>
internal sealed partial class SingleSilo(MultiDcOptions options, IServiceProvider silo)
{
    public const string Remedy =
        "Silo:Clustering is Single, which allows one silo in each datacenter. To run several, first restart the existing silo with "
        + "Silo:Clustering=Redis and Silo:Redis, and then start this one with the same settings";

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RingPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(15);

    // A load balancer sends some attempts to this silo, which does not listen yet.
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan StarvedTimeout = TimeSpan.FromMinutes(1);

    private readonly TimeProvider time = silo.GetRequiredService<TimeProvider>();

    /// <summary>Decides whether to keep looking for another silo.</summary>
    /// <param name="elapsed">The time since the first attempt began.</param>
    /// <param name="sinceFailure">The time since the gateways first failed. Null if they have not.</param>
    /// <param name="sinceTooSlow">The time since a lack of CPU time could last explain the silence. Null if it never could.</param>
    public static bool KeepsLooking(TimeSpan elapsed, TimeSpan? sinceFailure, TimeSpan? sinceTooSlow)
    {
        // A starved process makes few attempts, so one that a load balancer sends to this silo must not end the search.
        if (sinceTooSlow < CallTimeout)
        {
            return elapsed < StarvedTimeout;
        }

        return elapsed < CallTimeout && (sinceFailure is null || sinceFailure < RetryTime);
    }

    /// <summary>Looks for a running silo at the datacenter's gateways. Call it before this silo opens its own.</summary>
    /// <exception cref="CommandException">Another silo answers.</exception>
    public async Task RequireSilentGatewaysAsync(CancellationToken cancellationToken)
    {
        var own = options.Datacenters.First(datacenter => datacenter.Name == options.Datacenter);
        if (own.Gateways.Count == 0)
        {
            return;
        }

        var topology = new MultiDcTopologyOptions { ClusterId = options.ClusterId, Datacenter = own.Name, Datacenters = [own] };
        options.Tls.CopyTo(topology.Tls);
        using var metrics = new LinkMetrics(null);
        await using var links = new DatacenterLinks(topology, null, time, metrics, NullLoggerFactory.Instance);
        links.TryGetLink(links.Local, out var found);
        var link = (RemoteClusterLink)found!;
        var startedAt = time.GetTimestamp();
        long? failedAt = null;
        long? tooSlowAt = null;
        while (!link.IsUp)
        {
            if (link.Trouble is not null)
            {
                failedAt ??= time.GetTimestamp();
            }

            if (CpuPressure.OfProcess.DescribeStarvation() is not null && !link.IsCertainlyDown)
            {
                tooSlowAt = time.GetTimestamp();
            }

            if (!KeepsLooking(time.GetElapsedTime(startedAt), Since(failedAt), Since(tooSlowAt)))
            {
                return;
            }

            await Task.Delay(PollPeriod, time, cancellationToken);
        }

        throw new CommandException(
            ExitCode.WrongConfiguration,
            $"another silo of datacenter {own.Name} is running at {string.Join(" or ", own.Gateways)}, and {Remedy}");
    }

    /// <summary>Asks the ring whose the datacenter's replicas are, which also finds a first silo that is down.</summary>
    /// <exception cref="CommandException">They all belong to another silo.</exception>
    public async Task RequireOwnReplicasAsync(CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken, silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        var name = silo.GetRequiredService<ILocalSiloDetails>().Name;
        var logger = silo.GetRequiredService<ILogger<SingleSilo>>();
        string[] owners = [];
        while (owners.Length == 0 && !stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(RingPeriod, time, stop.Token);
                owners = await FindOwnersAsync(name).WaitAsync(stop.Token);
            }
            catch (Exception exception)
            {
                LogNotChecked(logger, exception);
            }
        }

        if (owners is [var other, ..] && !owners.Contains(name))
        {
            throw new CommandException(
                ExitCode.WrongConfiguration,
                $"the replicas of datacenter {options.Datacenter} belong to silo {other}, and {Remedy}. To replace that silo after the "
                + $"loss of its disk, start with Silo:Name={other} and an empty data folder");
        }
    }

    private TimeSpan? Since(long? timestamp) => timestamp is { } at ? time.GetElapsedTime(at) : null;

    private async Task<string[]> FindOwnersAsync(string name)
    {
        var ownStore = silo.GetRequiredService<ReplicaRecords>().StoreId;
        var stores = await silo.GetRequiredService<SystemShards>().GetRegister(CallTimeout)
            .ListAsync(new(options.Datacenter), silo.GetRequiredService<RingView>().Ring);
        var homes = stores.Homes.Values.Except(stores.Successors.Keys).ToHashSet();

        // A silo keeps its replicas when it is renamed.
        return homes.Contains(ownStore) ? [name] : [.. stores.LastStores.Keys.Where(one => homes.Contains(stores.StoreOf(one)))];
    }

    [LoggerMessage(1816, LogLevel.Debug, "Cannot check yet whether this is the only silo of its datacenter")]
    private static partial void LogNotChecked(ILogger logger, Exception exception);
}
