using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.OrleansInternals;
using MultiDc.Grains;
using MultiDc.Server.Access.Gateway;
using MultiDc.Server.Basics;
using MultiDc.Server.OrleansInternals;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Serving;
using MultiDc.Testing.Cluster;
using Orleans.Metadata;
using static MultiDc.Server.Tests.Access.Gateway.RawClient;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>Messages that are within the size limit, but would exhaust the stack or the heap of this test's silo.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class MalformedMessageTests(AccessCluster shared)
{
    private const byte Bytes = 0x40;
    private const byte Reference = 0xC0;

    private static readonly string DeepName = string.Concat(Enumerable.Repeat("a`1[[", 200_000));

    private IServiceProvider Silo => shared.Cluster.Silos[0].Services;

    private string Replica => Silo.GetRequiredService<GrainTypeResolver>().GetGrainType(typeof(ReplicaGrain)).ToString()!;

    [Theory]
    [InlineData("type of a field", "type name of more than")]
    [InlineData("type as a value", "can be a type name")]
    [InlineData("type of an exception", "can be a type name")]
    [InlineData("type in the context", "can be a type name")]
    [InlineData("nested context", "nested more than")]
    [InlineData("chain of references", "nested more than")]
    [InlineData("repeated object", "repeats objects")]
    [InlineData("empty writes", "fields")]
    [InlineData("nested for a service", "nested more than")]
    [InlineData("large for a service", "accepts at most")]
    public async Task It_is_refused_before_Orleans_reads_it(string kind, string words)
    {
        using var client = new RawClient();
        await client.GreetAsync(shared.Cluster);
        byte[] name = [Bytes | 1, .. Text(DeepName)];
        await client.SendAsync(kind switch
        {
            "type of a field" => client.Request(Replica, Named(DeepName, [])),
            "type as a value" => client.Request(Replica, Named("Type", name)),
            "type of an exception" => client.Request(Replica, Named("MultiDc.RejectedException", name)),
            "type in the context" => client.Request(Replica, [], Named("Type", [Bytes | 1, .. Text($"int{new string('*', 30_000)}")])),
            "nested context" => client.Request(Replica, [], Nested(15_000)),

            // The first object has the number 2, and each one takes two numbers.
            "chain of references" => client.Request(Replica, Named("MultiDc.Bundle",
                [.. Enumerable.Range(0, 1000).SelectMany(static i => (byte[])[Start, Reference, .. Number(2 * i), End])])),
            "repeated object" => client.Request(Replica, Named("MultiDc.Bundle",
                [Start, Bytes, .. Text(new('x', 1_000_000)), End, .. Repeat([Reference, .. Number(2)], 1000)])),
            "empty writes" => client.Request(Replica, Named(
                "MultiDc.WriteManyRequest", [Start, 0, .. Number(4_000_000), Start | 1, End, .. Repeat([Start, End], 3_999_999), End])),
            "nested for a service" => client.Request("sys.svc.manifest", Named("MultiDc.Bundle", Nested(1000))),
            _ => client.Request("sys.svc.manifest", Named("MultiDc.Bundle", [Bytes, .. Text(new('x', GatewayLimits.MaxBodyBytes))])),
        });

        Assert.Contains(words, await client.ReadRefusalAsync(), StringComparison.Ordinal);
        await ServesAsync();
    }

    [Fact]
    public async Task The_deepest_type_name_that_is_accepted_fits_the_stack()
    {
        using var client = new RawClient();
        await client.GreetAsync(shared.Cluster);
        var name = $"int{string.Concat(Enumerable.Repeat("[]", (MessageScan.MaxTypeNameBytes - 3) / 2))}";

        await client.SendAsync(client.Request(Replica, Named(name, [Bytes, .. Text("no length")])));

        Assert.DoesNotContain("type name", await client.ReadRefusalAsync(), StringComparison.Ordinal);
        await ServesAsync();
    }

    [Fact]
    public void A_long_sender_does_not_hide_the_receiver()
    {
        using var client = new RawClient { Key = new('a', MessageHead.MaxBytes) };
        var head = client.Request(Replica, []).AsSpan(LimitedInput.LengthsBytes, MessageHead.MaxBytes);

        Assert.NotNull(Silo.GetRequiredService<GatewayLimits>().FindSizeProblem(head, head.Length, GatewayLimits.MaxBodyBytes + 1));
    }

    [Fact]
    public async Task A_value_that_looks_like_a_type_name_is_stored() => Assert.IsType<Applied>(
        await shared.ClientOf(shared.Cluster, "root").PutAsync("default", "looks-like-a-type", DeepName));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Memory_is_taken_only_for_bytes_that_have_arrived(bool isRenewal)
    {
        const int Sent = 300_000;
        var budget = Silo.GetRequiredService<ReceiveMemory>().OfClients;
        using (var client = new RawClient())
        {
            await (isRenewal ? client.ConnectAsync(shared.Cluster) : client.GreetAsync(shared.Cluster));
            await client.SendAsync(isRenewal
                ? [.. "MDL\u0001"u8, .. BitConverter.GetBytes(2_000_000), .. new byte[Sent - 8]]
                : client.Request(Replica, new byte[8_000_000])[..Sent]);
            Assert.InRange(await UntilTakenAsync(static bytes => bytes > Sent - ReceiveBudget.StepBytes), 0, Sent);
        }

        await UntilTakenAsync(static bytes => bytes == 0);

        Task<long> UntilTakenAsync(Func<long, bool> good) =>
            shared.Cluster.WaitAsync("the budget changes", () => Task.FromResult(budget.TakenBytes), good, static bytes => $"{bytes}");
    }

    [Fact]
    public async Task Without_TLS_a_parcel_does_not_wait_for_stalled_clients_but_a_request_does()
    {
        using var client = await AccessCluster.ConnectAsync(shared.Cluster);
        var grains = client.Services.GetRequiredService<IClusterClient>();
        var frame = new ReplicaFrame(new("default", 0), new("dc1"), default, 0, default, new byte[1_000_000]);
        using var stalled = await StalledClients.FillAsync(Silo);

        await Assert.ThrowsAnyAsync<Exception>(() => grains.GetGrain<IRaftReceiverGrain>("dc1").ReceiveAsync(new([frame]), default));
        Assert.False(stalled.AreAborted);

        await grains.GetGrain<IReplicaGrain>(shared.Cluster.DefaultReplicas.First().ToString()).ReadAsync(new(frame.Messages, default));
        Assert.True(stalled.AreAborted);
        await client.StopAsync();
    }

    private static byte[] Repeat(byte[] bytes, int count) => [.. Enumerable.Repeat(bytes, count).SelectMany(static one => one)];

    private async Task ServesAsync() =>
        Assert.IsType<Applied>(await shared.ClientOf(shared.Cluster, "root").PutAsync("default", "other", "client"));
}

/// <summary>Takes all of a silo's memory for the messages of clients. It is aborted as soon as a message has waited for it.</summary>
internal sealed class StalledClients : IDisposable
{
    private readonly List<ReceiveBudget.Share> shares = [];
    private volatile bool areAborted;

    public bool AreAborted => areAborted;

    public static async Task<StalledClients> FillAsync(params IServiceProvider[] silos)
    {
        var all = new StalledClients();
        foreach (var budget in silos.Select(static silo => silo.GetRequiredService<ReceiveMemory>().OfClients))
        {
            for (var i = 0; i < 2; i++)
            {
                all.shares.Add(budget.Begin(() => all.areAborted = true));
                await all.shares[^1].GrowAsync(int.MaxValue, default);
            }
        }

        return all;
    }

    public void Dispose() => shares.ForEach(static share => share.Dispose());
}
