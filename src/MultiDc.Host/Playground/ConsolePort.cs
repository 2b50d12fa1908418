using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Host.Web;

namespace MultiDc.Host.Playground;

/// <summary>The console's port. It belongs to the playground's own process, so no killed datacenter takes it away.</summary>
internal sealed class ConsolePort(WebApplication application) : IAsyncDisposable
{
    private const int MaxConnections = 1000;

    /// <exception cref="CommandLine.CommandException">The port cannot be opened.</exception>
    public static async Task<ConsolePort> StartAsync(int port, Action<WebApplication> map, CancellationToken stop)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime, OwnersLifetime>()
            .Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            (kestrel.AddServerHeader, kestrel.Limits.MaxConcurrentConnections) = (false, MaxConnections);
            kestrel.Listen(PlaygroundPorts.At(port));
        });
        var application = builder.Build();
        map(application);
        await WebFace.ListenAsync(application, $"the playground cannot listen on port {port} (--port)", stop);
        return new(application);
    }

    public async ValueTask DisposeAsync()
    {
        await application.StopAsync();
        await application.DisposeAsync();
    }

    /// <summary>Leaves signals to the command.</summary>
    private sealed class OwnersLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
