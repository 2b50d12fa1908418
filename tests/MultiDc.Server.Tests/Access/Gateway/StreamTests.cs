using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;
using Orleans.Streams;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>An application whose clients use Orleans' streams.</summary>
[Trait("Tier", "cluster")]
[Trait("Orleans", "internals")]
public sealed class StreamTests
{
    private const string Provider = "news";

    [Fact]
    public async Task A_client_gets_the_events_of_a_stream_and_stays_connected_while_rights_are_enforced()
    {
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            SilosPerDatacenter = 1,
            ShardCount = 1,
            ConfigureSiloOptions = static options =>
            {
                options.Access.Mode = AccessMode.Enforce;
                options.Access.OrleansInterfaces.Add("Orleans.Streams.*");
                options.Access.OrleansInterfaces.Add("Orleans.Providers.IMemoryStreamQueueGrain");
            },
            ConfigureSilo = static silo => silo.AddMemoryGrainStorage("PubSubStore").AddMemoryStreams(Provider),
        });
        using var client = await AccessCluster.ConnectAsync(cluster, static orleans => orleans.AddMemoryStreams(Provider));
        var stream = client.Services.GetRequiredService<IClusterClient>().GetStreamProvider(Provider).GetStream<string>("weather");
        var got = new ConcurrentQueue<string>();
        await stream.SubscribeAsync((text, _) =>
        {
            got.Enqueue(text);
            return Task.CompletedTask;
        });

        // The second comes only after the client has answered for the first.
        foreach (var text in (string[])["rain", "sun"])
        {
            await stream.OnNextAsync(text);
            await cluster.WaitAsync(
                $"the client gets '{text}'",
                () =>
                {
                    Assert.DoesNotContain(cluster.Log.Lines, static line => line.Contains("answers a question", StringComparison.Ordinal));
                    return Task.FromResult(got.Contains(text));
                },
                static has => has,
                static _ => "it does not");
        }
    }
}
