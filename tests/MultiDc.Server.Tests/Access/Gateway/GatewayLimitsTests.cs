using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.OrleansInternals;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>What a silo does with the calls of a plain Orleans client, which checks nothing.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class GatewayLimitsTests(AccessCluster shared)
{
    [Fact]
    public async Task Oversized_calls_are_refused_and_the_connection_serves_the_next_one()
    {
        using var client = await AccessCluster.ConnectAsync(shared.Cluster);
        var grains = client.Services.GetRequiredService<IClusterClient>();
        var replica = grains.GetGrain<IReplicaGrain>(shared.Cluster.DefaultReplicas.First().ToString());
        WriteOperation nested = new DeleteOperation(new byte[4096]);
        for (var i = 0; i < MessageScan.MaxDepth; i++)
        {
            nested = new BatchOperation(default, [], [nested], []);
        }

        await RefusesAsync("the message has", () => replica.ReadAsync(new(new byte[GatewayLimits.MaxBodyBytes], default)));
        await RefusesAsync("request context", grains.GetGrain<IPingGrain>(new string('x', GatewayLimits.MaxHeadBytes)).PingAsync);
        await RefusesAsync("nested", () => replica.WriteAsync(new(default, default, nested, default)));
        var read = await replica.ReadAsync(new(new byte[RequestLimits.MaxFieldBytes + 1], default));
        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<ReadRejected>(read).Reason);

        // The application's grains keep Orleans' limit.
        Assert.Equal(20_000_000, await grains.GetGrain<IScaleGrain>(0).WeighAsync(new byte[20_000_000]));
        await client.StopAsync();

        static async Task RefusesAsync(string words, Func<Task> call) =>
            Assert.Contains(words, (await Assert.ThrowsAsync<ArgumentException>(call)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_largest_batch_is_applied()
    {
        var value = (BatchOperation.MaxBytes / BatchOperation.MaxOperations) - KeyLimits.MaxKeyBytes;
        var batch = BatchOperation.Of(null, Enumerable.Range(0, BatchOperation.MaxOperations).Select(i => new PutOperation(
            System.Text.Encoding.UTF8.GetBytes($"{{largest}}{i}".PadRight(KeyLimits.MaxKeyBytes)), new byte[value])));

        Assert.IsType<AppliedBatch>(await shared.ClientOf(shared.Cluster, "root").WriteAsync("default", batch, null, default));
    }
}

public interface IScaleGrain : IGrainWithIntegerKey
{
    Task<int> WeighAsync(byte[] bytes);
}

public sealed class ScaleGrain : Grain, IScaleGrain
{
    public Task<int> WeighAsync(byte[] bytes) => Task.FromResult(bytes.Length);
}
