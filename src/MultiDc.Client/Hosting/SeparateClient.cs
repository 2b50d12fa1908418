using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace MultiDc.Client.Hosting;

/// <summary>A client whose parts are in a container of their own, so that it shares none with another client.</summary>
internal sealed class SeparateClient : IAsyncDisposable, IDisposable
{
    private readonly ServiceProvider services;

    /// <param name="options">Valid options.</param>
    /// <param name="loggers">Where it logs. Null: nowhere.</param>
    /// <param name="host">Gives the clock and the meters, and ends the client when it has stopped. Null if there is none.</param>
    /// <param name="name">The tag <c>client</c> of its meters. Null: none.</param>
    public SeparateClient(MultiDcClientOptions options, ILoggerFactory? loggers, IServiceProvider? host = null, string? name = null)
    {
        // A container does not dispose of instances that it was given.
        var parts = new ServiceCollection()
            .AddSingleton(loggers ?? NullLoggerFactory.Instance)
            .AddSingleton(typeof(ILogger<>), typeof(Logger<>))
            .AddSingleton(host?.GetService<TimeProvider>() ?? TimeProvider.System);
        if (host?.GetService<IHostApplicationLifetime>() is { } lifetime)
        {
            parts.AddSingleton(lifetime);
        }

        if (host?.GetService<IMeterFactory>() is { } meters)
        {
            parts.AddSingleton(name is null ? meters : new TaggedMeters(meters, name));
        }

        MultiDcClientServices.Add(parts, options, options.Ignored, static _ => null);
        services = parts.BuildServiceProvider();
    }

    public IServiceProvider Services => services;

    public IMultiDcClient Client => services.GetRequiredService<IMultiDcClient>();

    public static SeparateClient In(IServiceProvider host, MultiDcClientOptions options, string? name) =>
        new(options, host.GetService<ILoggerFactory>(), host, name);

    public ValueTask DisposeAsync() => services.DisposeAsync();

    // The connections can only be closed asynchronously. The caller's scheduler may have just one thread.
    public void Dispose() => Task.Run(() => services.DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>Two systems may have datacenters and keyspaces with the same names. Their figures must not be added up.</summary>
    private sealed class TaggedMeters(IMeterFactory meters, string name) : IMeterFactory
    {
        public Meter Create(MeterOptions options) =>
            meters.Create(new MeterOptions(options.Name) { Version = options.Version, Tags = [new("client", name)] });

        public void Dispose()
        {
            // The host owns the meters.
        }
    }
}
