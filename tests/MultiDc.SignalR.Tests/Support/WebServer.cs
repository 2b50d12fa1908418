using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Testing;
using Orleans.Configuration;

namespace MultiDc.SignalR.Tests.Support;

/// <summary>Serves the hubs on a free port of the loopback address. The query string names a connection's user.</summary>
internal sealed class WebServer(WebApplication app) : IAsyncDisposable
{
    private readonly List<Listener> listeners = [];

    public IServiceProvider Services => app.Services;

    public IHubContext<ChatHub> Hub => Services.GetRequiredService<IHubContext<ChatHub>>();

    public string Url => app.Urls.Single();

    public static async Task<WebServer> StartAsync(
        Action<WebApplicationBuilder, ISignalRServerBuilder> configure, Action<WebApplication>? map = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = Environments.Production });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddSingleton<IUserIdProvider, UserOfQuery>();
        configure(builder, builder.Services.AddSignalR().AddMessagePackProtocol());
        var app = builder.Build();
        app.MapHub<ChatHub>("/chat");
        app.MapHub<OtherHub>("/other");
        map?.Invoke(app);
        await app.StartAsync();
        return new(app);
    }

    /// <summary>Serves the connections of a silo that has no web server, such as those of a <see cref="TestApplication"/>.</summary>
    public static Task<WebServer> StartAsync(IServiceProvider silo) =>
        StartAsync((builder, _) => builder.Services.AddSingleton(silo.GetRequiredService<HubLifetimeManager<ChatHub>>()));

    /// <summary>Sets a silo or a client up as the manual does.</summary>
    public static Task<WebServer> StartAsync(string application, IConfiguration system, Action<ISiloBuilder>? silo) => StartAsync(
        (builder, signalR) =>
        {
            // A busy machine must not cost a silo its lease, or its start.
            builder.Configuration.AddConfiguration(system).AddCommandLine(
                ["MultiDc:Orleans:CreateKeyspaces=true", "MultiDc:Orleans:LeaseTime=1m", "MultiDc:Orleans:StartupTimeout=5m"]);
            signalR.AddMultiDc();
            if (silo is null)
            {
                builder.UseOrleansClient(client => client.UseMultiDcApplication(application));
                return;
            }

            builder.UseOrleans(own => silo(own.UseMultiDcApplication(application).Configure<EndpointOptions>(static endpoints =>
            {
                endpoints.AdvertisedIPAddress = IPAddress.Loopback;
                endpoints.SiloPort = TestPorts.Next();
                endpoints.GatewayPort = TestPorts.Next();
            })));
        });

    public async Task<Listener> ConnectAsync(string group = "lobby", string user = "", bool isBinary = false, string hub = "chat")
    {
        var listener = new Listener($"{Url}/{hub}?user={user}", isBinary);
        listeners.Add(listener);
        await listener.StartAsync(group);
        return listener;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(listeners.Select(static listener => listener.Connection.DisposeAsync().AsTask()));
        await app.StopAsync();
        await app.DisposeAsync();
    }

    private sealed class UserOfQuery : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => connection.GetHttpContext()!.Request.Query["user"];
    }
}
