using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;

namespace MultiDc.Upgrade.Client;

/// <summary>An application with one stream of numbered parcels, and an implicit and an explicit subscriber.</summary>
internal sealed class StreamSilo(IClusterClient client)
{
    public const string Provider = "events";
    public const string Namespace = "parcels";
    public const string Key = "north";

    private const int MaxBacklogBytes = 10_000;

    private volatile bool isHolding;

    /// <summary>Once this is true, the subscribers refuse all events for as long as the process runs.</summary>
    public bool IsHolding => isHolding;

    public static IAsyncStream<Parcel> StreamOf(IStreamProvider provider) => provider.GetStream<Parcel>(Namespace, Key);

    /// <summary>Runs a cluster of one silo that has only grain storage and streams.</summary>
    public static Task RunAsync(HostApplicationBuilder builder, string keyspace, int port)
    {
        builder.Configuration["MultiDc:Application"] = "post";
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(port, gatewayPort: 0)
            .AddMultiDcGrainStorageAsDefault(options => options.Keyspace = keyspace)
            .AddMultiDcStreams(Provider, options =>
            {
                options.Keyspace = keyspace;
                options.MaxBacklogBytes = MaxBacklogBytes;
                options.ParkPoisonEvents = false;
                options.WaitForAbsentSubscribers = true;
            }));
        return ServeAsync(builder);
    }

    /// <summary>Runs a silo of the datacenter's cluster. The settings for the one line are those of docs/develop/orleans.md.</summary>
    public static Task RunApplicationAsync(HostApplicationBuilder builder, int port, bool usesOneLine)
    {
        builder.Configuration["Orleans:ClusterId"] = $"mart-{builder.Configuration["MultiDc:Datacenter"]}";
        builder.Services.Configure<ReminderOptions>(static options => options.MinimumReminderPeriod = AlarmGrain.Period);
        builder.UseOrleans(silo =>
        {
            silo.ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0)
                .AddMultiDcStreams(Provider, static options => options.ParkPoisonEvents = false);
            if (usesOneLine)
            {
                builder.Configuration["MultiDc:Orleans:Keyspace"] = "default";
                builder.Configuration["MultiDc:Orleans:MembershipKeyspace"] = "default";
                silo.UseMultiDcApplication("mart");
            }
            else
            {
                builder.Configuration["MultiDc:Application"] = "mart";
                silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
                    .UseMultiDcGlobalGrains(static options => options.AllApplicationGrains = true)
                    .WaitForMultiDc();
            }
        });
        return ServeAsync(builder);
    }

    /// <summary>Runs the commands on standard input, and answers each with the command, a tab and the result.</summary>
    private static async Task ServeAsync(HostApplicationBuilder builder)
    {
        builder.Services.AddSingleton<StreamSilo>();
        using var host = builder.Build();
        await host.StartAsync();
        var application = host.Services.GetRequiredService<StreamSilo>();
        while (await Task.Run(Console.ReadLine) is { } command)
        {
            Console.WriteLine($"{command}\t{await application.ExecuteAsync(command)}");
        }

        await host.StopAsync();
    }

    private async Task<string> ExecuteAsync(string command)
    {
        var stream = StreamOf(client.GetStreamProvider(Provider));
        var explicitOne = client.GetGrain<IExplicitSubscriber>(Key);
        switch (command.Split(' '))
        {
            case ["subscribe"]:
                await explicitOne.SubscribeAsync();
                return "";
            case ["hold"]:
                isHolding = true;
                return "";
            case ["publish", var number]:
                await stream.OnNextAsync(new Parcel(int.Parse(number), []));
                return "";
            case ["fill", var number]:
                await stream.OnNextAsync(new Parcel(int.Parse(number), new byte[MaxBacklogBytes]));
                return "";
            case ["outbox", var number]:
                await client.GetGrain<ISenderGrain>(Key).SendAsync(int.Parse(number));
                return "";
            case ["received"]:
                return $"{await client.GetGrain<IImplicitSubscriber>(Key).ListAsync()}; {await explicitOne.ListAsync()}";
            case ["remind"]:
                await client.GetGrain<IAlarmGrain>(Key).SetAsync();
                return "";
            case ["ticks"]:
                return $"{await client.GetGrain<IAlarmGrain>(Key).CountAsync()}";
            case ["ready"]:
                return "";
            default:
                throw new ArgumentException($"'{command}' is not a command.", nameof(command));
        }
    }
}
