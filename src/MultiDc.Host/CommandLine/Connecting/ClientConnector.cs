using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;
using MultiDc.Routing;
using MultiDc.Routing.Links;

namespace MultiDc.CommandLine.Connecting;

/// <summary>Makes a client as a web app has it, and returns when a datacenter answers.</summary>
internal static class ClientConnector
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(10);

    /// <summary>What is not there after so long is worth a notice.</summary>
    private static readonly TimeSpan NoticeAfter = TimeSpan.FromSeconds(1);

    /// <exception cref="CommandException">No datacenter answered in time, or all that did are another system's.</exception>
    public static async Task<ClientConnection> ConnectAsync(MultiDcTopologyOptions topology, ConnectRequest request, CancellationToken cancellationToken)
    {
        var provider = Build(topology, request);
        try
        {
            var links = provider.GetRequiredService<ClientLinks>().Links;
            await UntilConnectedAsync(topology, links, request, cancellationToken).ConfigureAwait(false);
            return new(provider.GetRequiredService<IMultiDcClient>(), provider.DisposeAsync) { Links = links };
        }
        catch (CommandException refusal) when (request.IsNameGuessed && LinkTrouble.OtherClusterIn(refusal.Message) is { } name)
        {
            await provider.DisposeAsync().ConfigureAwait(false);
            topology.Datacenter = topology.Datacenters[0].Name = name;
            return await ConnectAsync(topology, request with { IsNameGuessed = false }, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await provider.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static ServiceProvider Build(MultiDcTopologyOptions topology, ConnectRequest request)
    {
        var services = new ServiceCollection();
        services.AddLogging(logging =>
        {
            if (request.LogWarnings)
            {
                logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(static console => console.SingleLine = true);
                logging.Services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
            }
        });
        services.AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            options.ClusterId = topology.ClusterId;
            options.Datacenter = topology.Datacenter;
            options.DefaultTimeout = request.Timeout;
            options.Links.PingTimeout = topology.Links.PingTimeout;
            options.Links.AllowSystemChange = topology.Links.AllowSystemChange;
            topology.Tls.CopyTo(options.Tls);
            foreach (var datacenter in topology.Datacenters)
            {
                options.Datacenters.Add(datacenter.Gateways.Count > 0 ? datacenter : InClusterOf(topology, datacenter));
            }
        });
        return services.BuildServiceProvider();
    }

    // A datacenter without gateways is a part of the own one's Orleans cluster, and is reached by its gateways.
    private static DatacenterOptions InClusterOf(MultiDcTopologyOptions topology, DatacenterOptions datacenter)
    {
        var own = topology.Datacenters.First(d => d.Name == topology.Datacenter);
        return new()
        {
            Name = datacenter.Name,
            Gateways = [.. own.Gateways],
            Witness = datacenter.Witness,
            OrleansClusterId = own.OrleansClusterId ?? own.Name,
            OrleansServiceId = own.OrleansServiceId,
        };
    }

    private static async Task UntilConnectedAsync(
        MultiDcTopologyOptions topology, IDatacenterLinks links, ConnectRequest request, CancellationToken cancellationToken)
    {
        var startedAt = TimeProvider.System.GetTimestamp();
        var noticed = false;
        var reached = new List<(DatacenterOptions Datacenter, IDatacenterLink Link)>();
        foreach (var datacenter in topology.Datacenters)
        {
            if (links.TryGetLink(new(datacenter.Name), out var link))
            {
                reached.Add((datacenter, link));
            }
        }

        while (true)
        {
            if (reached.Exists(static one => one.Link.IsUp))
            {
                return;
            }

            var waited = TimeProvider.System.GetElapsedTime(startedAt);
            if (reached.TrueForAll(static one => one.Link.Refusal is not null))
            {
                throw new CommandException(ExitCode.WrongConfiguration, Describe(reached));
            }

            if (waited >= request.Timeout)
            {
                throw new CommandException(
                    ExitCode.Unavailable,
                    $"no datacenter answered within {request.Timeout.TotalSeconds:0.###} s: {Describe(reached)}. {AdviceFor(reached)}");
            }

            if (!noticed && waited >= NoticeAfter)
            {
                noticed = true;
                request.Notice($"waiting up to {request.Timeout.TotalSeconds:0.###} s for {Describe(reached)}");
            }

            await Task.Delay(PollPeriod, cancellationToken).ConfigureAwait(false);
        }
    }

    // A gateway that is called by a wrong name can hang up before it tells its own.
    private static string AdviceFor(List<(DatacenterOptions Datacenter, IDatacenterLink Link)> reached) =>
        reached.TrueForAll(static one => one.Link.Trouble == LinkTrouble.ClosedAtOnce.Text)
            ? $"Is {string.Join(", ", reached.Select(static one => $"'{one.Datacenter.Name}'"))} the name that the silo there has in MultiDc:Datacenter?"
                + " Give its own, as in --gateway NAME=host:port"
            : "Is it running, and is the datacenter name correct?";

    private static string Describe(IEnumerable<(DatacenterOptions Datacenter, IDatacenterLink Link)> reached) =>
        string.Join("; ", reached.Select(static d =>
            $"{d.Datacenter.Name} ({string.Join(", ", d.Link.Gateways)}): {d.Link.Trouble ?? "no answer yet"}"));
}
