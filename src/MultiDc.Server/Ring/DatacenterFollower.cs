using System.Collections.Immutable;
using System.Threading.Channels;
using Microsoft.Extensions.Hosting;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Ring;

/// <summary>
/// Connects this silo to the datacenters that operators have added, and ends the connections to those that they have removed. The ring
/// lists them. A silo that starts begins with the last ring in its store, because its replicas may need these datacenters to reach the
/// newest one.
/// </summary>
internal sealed partial class DatacenterFollower(
    DatacenterLinks links, RingView policies, ILogger<DatacenterFollower> logger)
    : BackgroundService, IHostedLifecycleService
{
    private readonly Dictionary<DatacenterId, RingDatacenter> followed = [];

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (await policies.GetStoredAsync() is { } ring)
            {
                await FollowAsync(ring.AddedDatacenters);
            }
        }
        catch (Exception exception)
        {
            // A store on a server may be away. The ring lists them too, if this silo reaches it.
            LogNotFollowed(logger, exception.Message);
        }
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        using var watching = policies.WhenDatacentersChange(() => changes.Writer.TryWrite(true));
        while (true)
        {
            // No ring is known yet after a start. That does not mean that the stored one is wrong.
            if (policies.Ring is { Version.Value: > 0 } ring)
            {
                try
                {
                    await FollowAsync(ring.AddedDatacenters);
                }
                catch (Exception exception)
                {
                    LogNotFollowed(logger, exception.Message);
                }
            }

            await changes.Reader.ReadAsync(stoppingToken);
        }
    }

    private async Task FollowAsync(ImmutableArray<RingDatacenter> wanted)
    {
        foreach (var gone in followed.Values.Except(wanted).ToArray())
        {
            followed.Remove(gone.Name);
            await links.RemoveAsync(gone.Name);
            LogRemoved(logger, gone.Name);
        }

        foreach (var added in wanted.Where(one => !followed.ContainsKey(one.Name)))
        {
            // False for those in this silo's options, such as its own.
            if (links.TryAdd(OptionsOf(added)))
            {
                followed.Add(added.Name, added);
                LogAdded(logger, added.Name, string.Join(", ", added.Gateways));
            }
        }
    }

    /// <summary>A datacenter as it would be in the configuration.</summary>
    public static DatacenterOptions OptionsOf(RingDatacenter datacenter) => new()
    {
        Name = datacenter.Name.Value,
        Gateways = [.. datacenter.Gateways],
        OrleansClusterId = datacenter.OrleansClusterId,
        OrleansServiceId = datacenter.OrleansServiceId,
    };

    [LoggerMessage(1186, LogLevel.Information, "Datacenter {Datacenter} was added, with gateways {Gateways}")]
    private static partial void LogAdded(ILogger logger, DatacenterId datacenter, string gateways);

    [LoggerMessage(1187, LogLevel.Information, "Datacenter {Datacenter} was removed")]
    private static partial void LogRemoved(ILogger logger, DatacenterId datacenter);

    [LoggerMessage(1188, LogLevel.Warning, "Cannot connect to the datacenters that were added: {Reason}")]
    private static partial void LogNotFollowed(ILogger logger, string reason);
}
