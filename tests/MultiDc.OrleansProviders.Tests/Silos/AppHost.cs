using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.Silos;

/// <summary>A running silo of an application, on ports of its own.</summary>
internal sealed class AppHost : IAsyncDisposable
{
    private static int lastPort = Random.Shared.Next(1000);

    private readonly CancellationTokenSource death = new();
    private IHost host = null!;
    private bool hasEnded;

    public int GatewayPort { get; } = FreePort();

    public LogLines Log { get; } = new();

    public IServiceProvider Services => host.Services;

    public IGrainFactory Grains => Services.GetRequiredService<IGrainFactory>();

    public SiloAddress Address => Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>What the grains of this silo have received.</summary>
    public Received Received { get; } = new();

    /// <param name="configure">What the application's own program does.</param>
    /// <param name="settings">Its configuration.</param>
    public static async Task<AppHost> StartAsync(Action<HostApplicationBuilder> configure, IConfiguration? settings = null)
    {
        var app = new AppHost();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddConfiguration(settings ?? new ConfigurationBuilder().Build());
        builder.Logging.AddProvider(app.Log);
        configure(builder);
        builder.UseOrleans(app.Configure);
        app.host = builder.Build();
        await FailedSilo.StartOrDisposeAsync(app.host);
        return app;
    }

    public IProbeGrain Grain(string key) => Grains.GetGrain<IProbeGrain>(key);

    /// <summary>Other silos lose their connections to this one, and cannot open new ones.</summary>
    public void Cut() => death.Cancel();

    public async Task StopAsync()
    {
        hasEnded = true;
        await host.StopAsync();
    }

    /// <summary>Ends it without deactivating its grains.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!hasEnded)
        {
            hasEnded = true;
            Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.MaxJoinAttemptTime = TimeSpan.FromMilliseconds(1);
            Cut();
            if (await Record.ExceptionAsync(() => host.StopAsync(new CancellationToken(canceled: true))) is { } exception)
            {
                Log.Note($"The silo was ended: {exception.Message}");
            }
        }

        await ((IAsyncDisposable)host).DisposeAsync();
    }

    private void Configure(ISiloBuilder silo)
    {
        var port = FreePort();
        silo.ConfigureEndpoints(IPAddress.Loopback, port, GatewayPort);
        silo.Services.AddSingleton(Received).AddSingleton<IFatalErrorHandler>(new Survival(Log));
        silo.Services.PostConfigure<DevelopmentClusterMembershipOptions>(
            options => options.PrimarySiloEndpoint = new(IPAddress.Loopback, port));
        silo.Configure<SiloMessagingOptions>(static options => options.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero);
        silo.Configure<ReminderOptions>(static options =>
            (options.MinimumReminderPeriod, options.RefreshReminderListPeriod) = (TimeSpan.Zero, TimeSpan.FromSeconds(1)));
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(pipe => pipe.Use(UntilDeath));
            options.ConfigureSiloOutboundConnection(pipe => pipe.Use(UntilDeath));
        });
    }

    private ConnectionDelegate UntilDeath(ConnectionDelegate next) => async connection =>
    {
        await using var registration = death.Token.Register(() => connection.Abort());
        death.Token.ThrowIfCancellationRequested();
        await next(connection);
    };

    // Below the range from which the system takes the ports of outgoing connections.
    public static int FreePort()
    {
        for (var attempt = 0; ; attempt++)
        {
            var port = 25000 + (Interlocked.Increment(ref lastPort) % 990);
            using var probe = new TcpListener(IPAddress.Loopback, port);
            var taken = Record.Exception(() => probe.Start());
            if (taken is null)
            {
                return port;
            }

            Assert.True(attempt < 990, taken.Message);
        }
    }

    // Orleans ends the process when a silo learns that it was declared dead. This process is the test.
    private sealed class Survival(LogLines log) : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => exception is not ObjectDisposedException;

        public void OnFatalException(object? sender, string? context, Exception? exception) =>
            log.Note($"The process would end: {context} {exception?.Message}");
    }
}
