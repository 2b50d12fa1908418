using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Only running silos are judged by their protocol, and those outside the supported window are kept out.</summary>
[Trait("Tier", "cluster")]
public sealed class SiloProtocolTests
{
    private static readonly DatacenterId Dc3 = new("dc3");

    [Theory]
    [InlineData(SiloProtocol.Minimum - 1, 0, $"is older than {SiloProtocol.MinimumRelease}")]
    [InlineData(SiloProtocol.Current + 2, SiloProtocol.Current + 1, "is more than one release ahead")]
    public async Task Presentations_are_refused_in_both_directions_until_the_silo_is_replaced(int protocol, int minimum, string reason)
    {
        var other = new OtherRelease();
        await using var cluster = await StartAsync(
            new() { ShardCount = 1, ConfigureSilo = other.AddTo, ConfigureSiloOptions = static silo => silo.ShowCallsToFilters = true });
        await cluster.KillAsync("dc3");
        other.Become(protocol, minimum);
        await cluster.RestartAsync("dc3");
        await WaitForLogAsync($"A silo of datacenter dc3 {reason}");

        var presentedBefore = other.PresentationsReceived;
        await cluster.KillAsync("dc1");
        await cluster.RestartAsync("dc1");
        await WaitForLogAsync($"Silo dc3/silo-1 {reason}");

        Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "k", "v", Patience));
        var replicas = await cluster.WaitForReplicasAsync(
            "a status names the silo", all => all.Any(one => one.Health?.RefusedSilos?.Single().Contains(reason) == true));
        Assert.DoesNotContain(replicas, static one => one is { Silo: "dc3/silo-1", State: "running" });
        Assert.Equal(presentedBefore, other.PresentationsReceived);

        await cluster.KillAsync("dc3");
        other.Become(SiloProtocol.Minimum, 0);
        await cluster.RestartAsync("dc3");
        Assert.All(await cluster.WaitUntilAllRunAsync(), static one => Assert.Null(one.Health?.RefusedSilos));

        Task WaitForLogAsync(string text) => cluster.WaitAsync(
            text, () => Task.FromResult(cluster.Log.Lines.Any(line => line.Contains(text))), static has => has, static _ => "not logged");
    }

    [Fact]
    public async Task A_ring_that_lists_old_protocols_after_a_full_stop_holds_nothing_back()
    {
        await using var cluster = await StartAsync(new() { ShardCount = 1 });
        var lost = new DatacenterId("lost");
        var shard = ActivatorUtilities.GetServiceOrCreateInstance<RingShard>(cluster.Silos[0].Services);
        await cluster.WaitAsync(
            "the ring lists old silos",
            () => shard.ChangeAsync(ring => ring.WithMembersOf(lost, [new("a", lost, 1), new("b", lost, 1) { Protocol = 5 }])),
            static result => result is Applied, static result => $"{result}");
        await Task.WhenAll(cluster.Options.Datacenters.Select(cluster.KillAsync));
        await Task.WhenAll(cluster.Options.Datacenters.Select(cluster.RestartAsync));

        Assert.All(await cluster.WaitUntilAllRunAsync(), static one => Assert.Null(one.Health?.RefusedSilos));
        var wanted = new KeyspaceDescriptor("new", 1, default) { HasTransactions = true, HasFollowerCommits = true };
        await cluster.WaitAsync(
            "the keyspace is created", () => cluster.Client.CreateKeyspaceAsync(wanted), static result => result is Applied,
            static result => $"{result}");
        Assert.IsType<Applied>(await cluster.Client.PutAsync("new", "k", "v", new TimeToLive(TimeSpan.FromDays(30)), Patience));
        Assert.Equal(2, (await cluster.Client.GetRingAsync())!.Members.Count(member => member.Datacenter == lost));
    }

    /// <summary>Changes the protocol that the silo of dc3 reports, in its metadata and in its presentations.</summary>
    private sealed class OtherRelease : IIncomingGrainCallFilter
    {
        private volatile Tuple<int, int>? reported;
        private int received;

        public int PresentationsReceived => Volatile.Read(ref received);

        public void Become(int protocol, int minimum) => reported = new(protocol, minimum);

        public void AddTo(ISiloBuilder silo) => silo.Services
            .AddSingleton<IIncomingGrainCallFilter>(this)
            .AddSingleton<ISiloTopology>(services => new Topology(ActivatorUtilities.CreateInstance<SiloTopology>(services), this));

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (reported is var (protocol, minimum) && context.MethodName == nameof(IReplicaPeerGrain.PresentAsync))
            {
                if (Dc3.Equals(context.Request.GetArgument(0)))
                {
                    var presentation = (Presentation)context.Request.GetArgument(1)!;
                    context.Request.SetArgument(1, presentation with { Protocol = protocol, MinProtocol = minimum });
                }
                else if ($"{context.TargetId}".EndsWith("@dc3", StringComparison.Ordinal))
                {
                    Interlocked.Increment(ref received);
                }
            }

            return context.Invoke();
        }

        private sealed class Topology(ISiloTopology real, OtherRelease other) : ISiloTopology
        {
            public long View => real.View;

            public IReadOnlyList<SiloPlace> SilosOf(DatacenterId datacenter) =>
                datacenter == Dc3 && other.reported is var (protocol, minimum)
                    ? [.. real.SilosOf(datacenter).Select(silo => silo with { Protocol = protocol, MinProtocol = minimum })]
                    : real.SilosOf(datacenter);

            public bool MayHaveSiloIn(DatacenterId datacenter, IReadOnlyCollection<DatacenterId> configured) =>
                real.MayHaveSiloIn(datacenter, configured);

            public string Describe() => real.Describe();
        }
    }
}
