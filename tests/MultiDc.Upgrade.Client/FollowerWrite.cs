using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Upgrade.Client;

/// <summary>Writes with a client that loses every confirmation from the leader, so that only the local follower can confirm.</summary>
internal static class FollowerWrite
{
    public static async Task RunAsync(HostApplicationBuilder builder, string keyspace, string value)
    {
        // On one machine no leader is far away, but a client that has only its local gateway uses the follower at any distance.
        builder.Services.AddMultiDcClient(builder.Configuration, static options =>
        {
            var local = options.Datacenters.Single(one => one.Name == options.Datacenter);
            options.Datacenters.Clear();
            options.Datacenters.Add(local);
        });
        builder.Services.AddSingleton(static provider => new ShardRouter(
            provider.GetRequiredService<IDatacenterLinks>(), new(), TimeProvider.System, Random.Shared.NextDouble,
            provider.GetRequiredService<ILogger<ShardRouter>>())
        {
            Through = SilentLeader.Wrap,
        });
        using var host = builder.Build();
        await host.StartAsync();
        var result = await host.Services.GetRequiredService<IMultiDcClient>().PutAsync(keyspace, "key", value);
        Console.WriteLine(result is Applied ? "confirmed by the follower" : $"{result}");
        await host.StopAsync();
    }

#pragma warning disable CA1852 // DispatchProxy derives a class from it.
    private class SilentLeader : DispatchProxy
#pragma warning restore CA1852
    {
        // If the follower needs longer, the client retries.
        private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);

        private IReplicaGrain? leader;

        public static IReplicaGrain Wrap(IReplicaGrain leader)
        {
            var proxy = Create<IReplicaGrain, SilentLeader>();
            ((SilentLeader)proxy).leader = leader;
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Invoke(leader, args) switch
        {
            Task<WriteResult> one => LoseAsync(one, static result => result is Applied),
            Task<WriteManyReply> many => LoseAsync(many, static reply => reply.Results.OfType<Applied>().Any()),
            var other => other,
        };

        private static async Task<TReply> LoseAsync<TReply>(Task<TReply> call, Func<TReply, bool> isConfirmation)
        {
            var reply = await call;
            if (!isConfirmation(reply))
            {
                return reply;
            }

            await Task.Delay(HeadStart);
            throw new IOException("The leader's confirmation was dropped on purpose.");
        }
    }
}
