using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Server.Tests.Serving;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace MultiDc.Server.Tests.Transport;

/// <summary>
/// Raft messages between two Orleans clusters: east with one silo, and west with two. A write needs both datacenters, so it shows that the
/// frames of its shard arrive.
/// </summary>
[Trait("Tier", "cluster")]
public sealed class LaneTests : IAsyncLifetime
{
    private const int Lanes = 2;
    private const string SystemName = "lanes";

    private readonly TestClusterPortAllocator ports = new();
    private readonly TestLog log = new();
    private readonly AcknowledgedWrites writes = new();
    private readonly List<CountedSilo> silos = [];

    private CountedSilo East => silos[2];

    private CountedSilo[] West => [silos[0], silos[1]];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        // The first one has west's membership table, which the second needs while it stops.
        foreach (var silo in Enumerable.Reverse(silos))
        {
            await silo.DisposeAsync();
        }

        ports.Dispose();
    }

    [Fact]
    public async Task Frames_go_to_the_silo_of_their_replica_on_all_lanes_also_after_a_move()
    {
        await StartAsync(listedInWest: 2);
        await UntilAsync("no frame is forwarded, and all lanes are used", IsDirectAsync);
        Assert.All(West, static silo => Assert.Equal(Lanes, silo.Connections));

        var (from, to) = (West[0], West[1]);
        var moved = from.Replicas.First(static replica => replica.Shard.Keyspace == "default");
        var operators = from.Get<IGrainFactory>().GetGrain<IOperatorGrain>("west");
        await UntilAsync($"{moved} has moved", async () =>
        {
            if (!to.Replicas.Any(replica => replica.Shard == moved.Shard))
            {
                await operators.MoveReplicaAsync(moved.ToString(), to.Name);
            }

            return !from.Replicas.Contains(moved);
        });
        await UntilAsync("no frame is forwarded after the move", IsDirectAsync);
        await writes.RequireAllAsync(East.Get<IMultiDcClient>());

        // The old silo has nothing left of the replica, and on the new one its seat passes calls on.
        var inEast = East.Get<IGrainFactory>().GetGrain<IReplicaGrain>($"{moved.Shard}@east");
        var reads = writes.Keys.Take(200).Select(static key => new ReadRequest(Encoding.UTF8.GetBytes(key), MultiDcTestCluster.Patience));
        var bundle = new Bundle([new($"{moved}", null, [.. reads])]);
        foreach (var silo in (CountedSilo[])[to, from])
        {
            await UntilAsync($"{silo.Name} serves a bundle for the moved replica", async () =>
            {
                await inEast.TransferLeadershipAsync(moved.Datacenter);
                var answers = await BundleCalls.SendAsync(silo.Get<IGrainFactory>().GetGrain<IBundleGrain>("west"), bundle);
                return answers[0].Reads!.Any(static read => read is ReadServed { Entry: not null });
            });
        }
    }

    [Fact]
    public async Task Frames_for_a_silo_that_is_no_listed_gateway_are_forwarded_and_those_of_a_refused_lane_take_a_detour()
    {
        await StartAsync(listedInWest: 1, filters: true);
        await UntilAsync("the listed silo receives on all lanes, and forwards", async () =>
        {
            await WriteAsync();
            return West[0].Forwarded > 0 && West[0].LanesUsed == Lanes;
        });
        Assert.Equal((0, 0), (West[1].LanesUsed, West[1].Connections));
        await UntilAsync("frames share calls, and none arrives singly", async () =>
        {
            await WriteAsync();
            return West[0].Forwarded > West[0].ForwardingCalls && West[1] is { ForwardedParcels: > 0, SingleFrames: 0 };
        });

        West[0].RefusesLane = true;
        await UntilAsync("parcels are refused, and all writes are applied", async () =>
        {
            await WriteAsync();
            return West[0].Refused > 0;
        });
    }

    [Fact]
    public async Task Large_values_are_written_replicated_and_read_over_further_connections()
    {
        await StartAsync(listedInWest: 1);
        await WriteAsync();
        var client = East.Get<IMultiDcClient>();
        using var calls = new MeterReadings(East.Get<LinkMetrics>().BulkCalls);
        using var appends = new MeterReadings(East.Get<ReplicaMetrics>().BulkBytesSent);
        var value = new byte[512 * 1024];
        await UntilAsync("both bulk calls and bulk appends have connections of their own", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 16).Select(shard => shard % 2 == 0
                ? East.Get<IGrainFactory>().GetGrain<IReplicaGrain>($"default/{shard}@east").TransferLeadershipAsync(new("west"))
                : West[0].Get<IGrainFactory>().GetGrain<IReplicaGrain>($"default/{shard}@west").TransferLeadershipAsync(new("east"))));
            var wasOpen = West[0].Connections > Lanes + 1 && calls.Sum > 0 && appends.Sum > 0;
            Random.Shared.NextBytes(value);
            await Task.WhenAll(Enumerable.Range(0, 24).Select(async number =>
            {
                var key = Encoding.UTF8.GetBytes($"large/{number}");
                Assert.IsType<Applied>(await client.PutAsync("default", key, value, timeout: MultiDcTestCluster.Patience));
                var read = Assert.IsType<ReadServed>(await client.GetAsync("default", key, timeout: MultiDcTestCluster.Patience));
                Assert.True(read.Entry!.Value.Span.SequenceEqual(value));
            }));
            return wasOpen;
        });
    }

    [Fact]
    public async Task Frames_go_directly_to_a_discovered_silo_only_while_that_very_silo_answers_at_its_address()
    {
        await using var tap = new GatewayTap();
        await StartAsync(listedInWest: 1, advertised: tap);
        var credential = East.Get<SiloAuthenticator>().Own.Proof;
        using var links = new MeterReadings(East.Get<LinkMetrics>().Meter);

        // The address leads nowhere, to the wrong datacenter, and to the wrong silo of the right one.
        foreach (var port in (int[])[0, East.GatewayPort, West[0].GatewayPort])
        {
            tap.LeadTo(port);
            var before = East.DiscoveryFailures;
            await UntilAsync($"port {port} is rejected, and frames are forwarded", async () =>
            {
                await WriteAsync();
                Assert.False(tap.HasSeen(credential));
                return East.DiscoveryFailures >= before + 2 && West[0].Forwarded > 0;
            });
            Assert.Equal((0, 0), (East.DiscoveredSilos, West[1].LanesUsed));
        }

        tap.LeadTo(West[1].GatewayPort);
        await UntilAsync("no frame is forwarded, and all lanes are used", IsDirectAsync);
        Assert.True(tap.HasSeen(credential));
        Assert.Equal(1, East.DiscoveredSilos);
        links.Observe();
        await RequireBulkConnectionAsync(West[1]);

        tap.LeadTo(0);
        await UntilAsync("frames are forwarded after the connections were closed", IsForwardedAsync);
        tap.LeadTo(West[1].GatewayPort);
        await UntilAsync("no frame is forwarded after the silo has returned", IsDirectAsync);
        tap.FallSilent();
        await UntilAsync("frames are forwarded after the connections fell silent", IsForwardedAsync);
        await writes.RequireAllAsync(East.Get<IMultiDcClient>());

        Assert.NotEmpty(links.Of("multidc.link.up"));
        Assert.DoesNotContain(links.All, reading => reading.Tags.Any(tag => tap.Address.Equals(tag.Value)));
        Assert.All(log.Lines.Where(line => line.Contains(tap.Address)), static line => Assert.Contains(" Information: ", line));
        await RequireSingleDialAsync();
    }

    [Fact]
    public void A_replica_that_no_silo_or_two_silos_list_has_no_route()
    {
        var routes = SiloReplicas.RoutesOf([new(1, ["kv/0@west", "kv/1@west"]), null, new(7, ["kv/1@west", "kv/2@west#9", "nonsense"])]);
        Assert.Equal(["kv/0@west 0", "kv/2@west#9 2"], routes.Select(static route => $"{route.Key} {route.Value}").Order());
    }

    private async Task<bool> IsDirectAsync()
    {
        await WriteAsync();
        return silos.All(static silo => silo is { Forwarded: 0, LanesUsed: Lanes });
    }

    private async Task<bool> IsForwardedAsync()
    {
        await WriteAsync();
        return West[0].Forwarded > 0 && West[1].LanesUsed == 0 && East.DiscoveredSilos == 0;
    }

    private Task RequireBulkConnectionAsync(CountedSilo silo) => UntilAsync($"bulk data has a connection to {silo.Name}", async () =>
    {
        await Task.WhenAll(Enumerable.Range(0, 16).Select(shard =>
            West[0].Get<IGrainFactory>().GetGrain<IReplicaGrain>($"default/{shard}@west").TransferLeadershipAsync(new("east"))));
        await Task.WhenAll(Enumerable.Range(0, 24).Select(async number => Assert.IsType<Applied>(await East.Get<IMultiDcClient>().PutAsync(
            "default", Encoding.UTF8.GetBytes($"large/{number}"), new byte[512 * 1024], timeout: MultiDcTestCluster.Patience))));
        return silo.Connections > Lanes;
    });

    // A second connection could lead to a peer that nobody has verified. An ordinary client shows that there was time to open one.
    private async Task RequireSingleDialAsync()
    {
        await using var unlisted = new GatewayTap();
        await using var listed = new GatewayTap();
        unlisted.LeadTo(West[0].GatewayPort);
        listed.LeadTo(West[0].GatewayPort);
        var links = (DatacenterLinks)East.Get<IDatacenterLinks>();
        await using var link = links.Connect(new() { Name = "west", Gateways = [listed.Address] });
        var once = link.OpenUnlisted(unlisted.Address);
        await UntilAsync("both clients are up", () => Task.FromResult(link.IsUp && once.IsUp));

        unlisted.LeadTo(West[0].GatewayPort);
        for (var round = 0; round < 2; round++)
        {
            var before = listed.Accepted;
            listed.LeadTo(West[0].GatewayPort);
            await UntilAsync("the ordinary client has reconnected", () => Task.FromResult(listed.Accepted > before && link.IsUp));
        }

        Assert.Equal((1, false), (unlisted.Accepted, once.IsUp));
    }

    // Enough keys to reach every shard.
    private Task WriteAsync()
    {
        silos.ForEach(static silo => silo.ResetCounts());
        return writes.WriteAsync(East.Get<IMultiDcClient>(), 200);
    }

    private async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        try
        {
            await Poll.UntilAsync(what, holds, static held => held, _ => string.Join("; ", silos), MultiDcTestCluster.Patience);
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{exception.Message}\n{log.DescribeEnd()}");
        }
    }

    // East comes last, so that the replicas are founded when west has both silos. With a tap, silos discover each other, and west's
    // second silo advertises the tap as its gateway.
    private async Task StartAsync(int listedInWest, bool filters = false, GatewayTap? advertised = null)
    {
        var (siloPort, gatewayPort) = ports.AllocateConsecutivePortPairs(3);
        foreach (var (number, datacenter) in new[] { (0, "west"), (1, "west"), (2, "east") })
        {
            var silo = new CountedSilo($"{datacenter}-{number}") { GatewayPort = gatewayPort + number };
            var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = silo.Name });
            log.AddTo(builder.Logging, silo.Name);
            builder.UseOrleans(orleans =>
            {
                orleans.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 8_000);
                orleans.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, siloPort + (datacenter == "west" ? 0 : number)));
                orleans.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (datacenter, SystemName));
                orleans.Configure<SiloOptions>(options => options.SiloName = silo.Name);
                orleans.ConfigureEndpoints(IPAddress.Loopback, siloPort + number, gatewayPort + number, listenOnAnyHostAddress: false);
                orleans.Configure<SiloConnectionOptions>(
                    options => options.ConfigureGatewayInboundConnection(pipe => pipe.Use(silo.Count)));
                orleans.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(new(new(SystemName, Guid.NewGuid()))));
                orleans.AddIncomingGrainCallFilter(silo.FilterAsync);
                orleans.Services.AddSingleton(Periods.Short with { Discovery = TimeSpan.FromMilliseconds(10) });
                orleans.UseMultiDc(options =>
                {
                    (options.ClusterId, options.Datacenter, options.SiloKey) = (SystemName, datacenter, new('k', 32));
                    (options.RingRefreshPeriod, options.FoundingDelay) = (TimeSpan.FromMilliseconds(200), TimeSpan.Zero);
                    (options.Links.Lanes, options.ShowCallsToFilters) = (Lanes, filters);
                    options.Links.DiscoverSilos |= advertised is not null;
                    options.Keyspaces.Add(new() { Name = "default", ShardCount = 16 });
                    options.Datacenters.Add(new() { Name = "east", Gateways = [$"127.0.0.1:{gatewayPort + 2}"] });
                    options.Datacenters.Add(new()
                    {
                        Name = "west",
                        Gateways = [.. Enumerable.Range(gatewayPort, listedInWest).Select(static port => $"127.0.0.1:{port}")],
                    });
                });
                if (advertised is not null && number == 1)
                {
                    orleans.Configure<EndpointOptions>(endpoints =>
                    {
                        endpoints.GatewayListeningEndpoint = new(IPAddress.Loopback, silo.GatewayPort);
                        endpoints.GatewayPort = advertised.Port;
                    });
                }
            });
            silos.Add(silo);
            await silo.StartAsync(builder.Build());
        }
    }

    private sealed class CountedSilo(string name) : IAsyncDisposable
    {
        private IHost host = null!;
        private MeterReadings forwarded = null!;
        private MeterReadings forwardingCalls = null!;
        private MeterReadings received = null!;
        private MeterReadings discovered = null!;
        private MeterReadings discoveryFailures = null!;
        private int forwardedParcels;
        private int singleFrames;
        private int connections;
        private int refused;

        public string Name => name;

        public int GatewayPort { get; init; }

        public int DiscoveredSilos => (int)discovered.Sum;

        public int DiscoveryFailures => (int)discoveryFailures.Sum;

        public long Forwarded => (long)forwarded.Sum;

        public long ForwardingCalls => (long)forwardingCalls.Sum;

        /// <summary>The parcels that have come from another silo of the datacenter. Counted only if filters see MultiDc's calls.</summary>
        public int ForwardedParcels => Volatile.Read(ref forwardedParcels);

        /// <summary>The frames that have come to a replica's grain. Counted only if filters see MultiDc's calls.</summary>
        public int SingleFrames => Volatile.Read(ref singleFrames);

        public int LanesUsed => received.All.DistinctBy(static frames => frames.Tags[0].Value).Count();

        public int Connections => Volatile.Read(ref connections);

        /// <summary>True if the parcels of the second lane fail at once.</summary>
        public bool RefusesLane { get; set; }

        public int Refused => Volatile.Read(ref refused);

        public IReadOnlyCollection<ReplicaAddress> Replicas => Get<LocalReplicas>().All;

        public T Get<T>()
            where T : notnull => host.Services.GetRequiredService<T>();

        public Task StartAsync(IHost built)
        {
            host = built;
            var metrics = Get<ReplicaMetrics>();
            (forwarded, received) = (new(metrics.FramesForwarded), new(metrics.FramesReceived));
            forwardingCalls = new(metrics.ForwardingCalls);
            discovered = new(metrics.DiscoveredSilos);
            discoveryFailures = new(metrics.DiscoveryFailures);
            return host.StartAsync();
        }

        public ConnectionDelegate Count(ConnectionDelegate next) => async connection =>
        {
            Interlocked.Increment(ref connections);
            try
            {
                await next(connection);
            }
            finally
            {
                Interlocked.Decrement(ref connections);
            }
        };

        public Task FilterAsync(IIncomingGrainCallContext call)
        {
            if (RefusesLane && call.Grain is RaftReceiverGrain && call.TargetId.Key.ToString() == RaftReceiverGrain.KeyOf(new("west"), 1))
            {
                Interlocked.Increment(ref refused);
                throw new InvalidOperationException("this lane is out of order");
            }

            if (call.Grain is FrameService)
            {
                Interlocked.Increment(ref forwardedParcels);
            }
            else if (call.MethodName == nameof(IReplicaPeerGrain.DeliverAsync))
            {
                Interlocked.Increment(ref singleFrames);
            }

            return call.Invoke();
        }

        public void ResetCounts()
        {
            received.Clear();
            forwarded.Clear();
            forwardingCalls.Clear();
            Volatile.Write(ref forwardedParcels, 0);
            Volatile.Write(ref singleFrames, 0);
        }

        public override string ToString() =>
            $"{name}: {Replicas.Count} replicas, {LanesUsed} lanes, {Forwarded} forwarded in {ForwardingCalls} calls, "
            + $"got {ForwardedParcels} forwarded parcels and {SingleFrames} single frames, "
            + $"{DiscoveredSilos} discovered silos after {DiscoveryFailures} failures";

        public async ValueTask DisposeAsync()
        {
            forwarded.Dispose();
            forwardingCalls.Dispose();
            received.Dispose();
            discovered.Dispose();
            discoveryFailures.Dispose();
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }
    }
}
