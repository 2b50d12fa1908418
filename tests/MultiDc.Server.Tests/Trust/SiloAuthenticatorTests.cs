using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Serving;
using MultiDc.Testing.Cluster;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.Trust;

/// <summary>Who may call what only silos may call.</summary>
public sealed class SiloAuthenticatorTests
{
    private static readonly Type[] SiloOnly =
    [
        typeof(IReplicaPeerGrain), typeof(IHomeRegisterGrain), typeof(IRaftReceiverGrain), typeof(IDatacenterReportGrain),
        typeof(ISystemHeraldGrain), typeof(IAcceptorGrain),
    ];

    [Fact]
    public void Silos_of_one_system_with_one_key_let_each_other_in_and_nobody_else()
    {
        var gate = TestGate.Of(new('k', 32));
        gate.Require(TestGate.Of(new('k', 32)).Own);
        foreach (var stranger in (SiloCredential[])[default, new(new byte[32]), TestGate.Of(new('j', 32)).Own, TestGate.Of(new('k', 32), "other").Own, new(gate.Own.Proof[1..])])
        {
            Assert.Throws<UnauthorizedAccessException>(() => gate.Require(stranger));
        }
    }

    [Fact]
    public void The_credential_does_not_contain_the_key() =>
        Assert.Equal(-1, TestGate.Of(new('k', 32)).Own.Proof.Span.IndexOf("kkkk"u8));

    // A datacenter proves to strangers that it has the key, because they show their credential only to those that do.
    private static bool TakesCredential(MethodInfo method) => method.Name != nameof(IHomeRegisterGrain.ProveAsync);

    /// <summary>Every grain interface that is not public is between silos, and every method of those is on the list below.</summary>
    [Fact]
    public void Every_method_between_silos_takes_a_credential()
    {
        var interfaces = typeof(SiloAuthenticator).Assembly.GetTypes().Where(static type => type.IsInterface && !type.IsPublic && typeof(IAddressable).IsAssignableFrom(type))
            .Where(static type => !typeof(Orleans.Services.IGrainService).IsAssignableFrom(type)).ToArray();
        Assert.Equal(SiloOnly.OrderBy(static type => type.Name), interfaces.OrderBy(static type => type.Name));
        Assert.All(SiloOnly.SelectMany(static type => type.GetMethods()).Where(TakesCredential), static method => Assert.Single(method.GetParameters(), static parameter => parameter.ParameterType == typeof(SiloCredential)));
    }

    /// <summary>Goes over the requests that Orleans has generated, which are what the filter sees.</summary>
    [Fact]
    public void The_filter_refuses_every_method_between_silos_to_a_stranger_and_none_to_a_silo()
    {
        var gate = TestGate.Of(new('k', 32));
        var filter = new Server.Access.SiloCallFilter(gate);
        var requests = typeof(SiloAuthenticator).Assembly.GetTypes()
            .Where(static type => typeof(IInvokable).IsAssignableFrom(type) && !type.IsAbstract)
            .Where(static type => type != typeof(Server.Serving.DirectCall))
            .Select(static type => (IInvokable)Activator.CreateInstance(type)!)
            .Where(static request => SiloOnly.Contains(request.GetInterfaceType())).ToLookup(static one => TakesCredential(one.GetMethod()));
        Assert.Equal(SiloOnly.Sum(static type => type.GetMethods().Length) - 1, requests[true].Count());
        filter.Require(Assert.Single(requests[false]));
        foreach (var request in requests[true])
        {
            var position = request.GetMethod().GetParameters().Single(static one => one.ParameterType == typeof(SiloCredential)).Position;
            request.SetArgument(position, TestGate.Of(new('j', 32)).Own);
            Assert.Throws<UnauthorizedAccessException>(() => filter.Require(request));
            request.SetArgument(position, gate.Own);
            filter.Require(request);
        }
    }
}

/// <summary>An Orleans client that is no silo, at a real gateway.</summary>
[Collection(Cluster.ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class StrangerAtTheGatewayTests(Cluster.SharedCluster shared)
{
    [Fact]
    public async Task A_client_cannot_speak_as_a_replica()
    {
        MultiDcTestCluster cluster = shared.Cluster;
        var replica = new ReplicaAddress(new("default", 0), new(cluster.Options.Datacenters[0]));
        var peer = cluster.Grains.GetGrain<IReplicaPeerGrain>(replica.ToString());
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => peer.IntroduceAsync(new(cluster.Options.Datacenters[1]), Guid.NewGuid(), [], default, 0));
        var receiver = cluster.Grains.GetGrain<IRaftReceiverGrain>(replica.Datacenter.Value);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => receiver.ReceiveAsync(new([]), TestGate.Of(new('x', 32)).Own));
    }

    [Fact]
    public async Task A_forwarded_parcel_needs_the_credential_too()
    {
        var (from, to) = (shared.Cluster.Silos[0].Services, shared.Cluster.Silos[1].Services);
        using var refused = new MeterReadings(to.GetRequiredService<ReplicaMetrics>().CallsRefused);
        from.GetRequiredService<IFrameCalls>().SendParcel(
            to.GetRequiredService<ILocalSiloDetails>().SiloAddress, new([]), TestGate.Of(new('x', 32)).Own);
        await Poll.UntilAsync(
            "the refusal", () => Task.FromResult(refused.Sum), static sum => sum > 0, static _ => "none", MultiDcTestCluster.Patience);
    }
}
