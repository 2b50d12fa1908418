using Microsoft.Extensions.DependencyInjection;
using MultiDc.Testing.Cluster;
using Orleans.Core.Internal;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>A client of Orleans with altered libraries, against a silo of this test.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class ForgedSenderTests(AccessCluster shared)
{
    private const string Ended = "names a silo or a grain as its sender";

    [Fact]
    public async Task A_client_that_speaks_as_a_silo_is_cut_off_and_nothing_is_done()
    {
        var cluster = shared.Cluster;
        var replica = cluster.DefaultReplicas.First();
        var before = await EpochOfAsync(replica);
        using var client = await AccessCluster.ConnectAsync(cluster);
        var runtime = client.Services.GetRequiredService(typeof(IClusterClient).Assembly.GetType("Orleans.OutsideRuntimeClient", true)!);
        var address = runtime.GetType().GetProperty("CurrentActivationAddress")!;
        var own = (GrainAddress)address.GetValue(runtime)!;
        address.SetValue(runtime, new GrainAddress
        {
            SiloAddress = own.SiloAddress, GrainId = GrainId.Create("sys.svc.catalog", "silo"), ActivationId = own.ActivationId,
        });

        // A filter of calls believes the sender, and would let this end the replica's grain.
        var grain = client.Services.GetRequiredService<IClusterClient>().GetGrain<MultiDc.Grains.IReplicaGrain>(replica.ToString());
        _ = grain.AsReference<IGrainManagementExtension>().DeactivateOnIdle().AsTask().ContinueWith(
            static call => call.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        await cluster.WaitAsync(
            "the silo ends the connection",
            () => Task.FromResult(cluster.Log.Lines.Any(static line => line.Contains(Ended, StringComparison.Ordinal))),
            static told => told, static _ => "it says nothing");
        Assert.Equal(before, await EpochOfAsync(replica));
    }

    private async Task<ulong> EpochOfAsync(ReplicaAddress replica) => (await shared.Cluster.WaitAsync(
        $"{replica} runs", () => shared.Cluster.ReplicaAsSilo(replica.ToString()).GetStatusAsync(),
        static status => status.State == "running", MultiDcTestCluster.Describe)).Epoch;
}
