using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.Locks;

namespace MultiDc.Client.Hosting;

/// <summary>The clients that a host makes when a provider first asks for them. They end with the host.</summary>
/// <param name="host">The host's services.</param>
internal sealed class HostClients(IServiceProvider host) : IAsyncDisposable, IDisposable
{
    // No connection string is empty, so that key is free for the client from the configuration.
    private readonly Dictionary<string, SeparateClient> clients = [];
    private readonly Dictionary<IMultiDcClient, MultiDcLocks> locks = new(ReferenceEqualityComparer.Instance);
    private readonly Lock access = new();
    private bool isDisposed;

    /// <summary>The parts of the client from the configuration. Null if nobody has asked for that client.</summary>
    public IServiceProvider? PartsOfConfigured
    {
        get
        {
            lock (access)
            {
                return clients.GetValueOrDefault("")?.Services;
            }
        }
    }

    public IMultiDcClient OfConfiguration() => Get("", ReadConfiguration);

    public MultiDcClientOptions ReadConfiguration()
    {
        var configuration = host.GetService<IConfiguration>() ?? new ConfigurationBuilder().Build();
        SettingsFile.Import(configuration);
        var options = ClientConfiguration.OfDefault(configuration, null);
        if (options.IsLocalByDefault && host.GetServices<KeyedClientName>().FirstOrDefault() is { } keyed)
        {
            throw MultiDcClientServices.Invalid(
                $"this host has only keyed clients, such as '{keyed.Name}'. Name one as the ServiceKey, or call AddMultiDcClient too");
        }

        return options;
    }

    public IMultiDcClient OfString(string connectionString) => Get(connectionString, () => MultiDcClientOptions.Parse(connectionString));

    public MultiDcLocks LocksOf(IMultiDcClient client)
    {
        var time = host.GetService<TimeProvider>() ?? TimeProvider.System;
        lock (access)
        {
            ObjectDisposedException.ThrowIf(isDisposed, typeof(IMultiDcClient));
            return locks.TryGetValue(client, out var known) ? known : locks[client] = new(client, time, Random.Shared.NextDouble);
        }
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(End().Select(static client => client.DisposeAsync().AsTask())).ConfigureAwait(false);

    public void Dispose() => End().ForEach(static client => client.Dispose());

    private IMultiDcClient Get(string key, Func<MultiDcClientOptions> readOptions)
    {
        lock (access)
        {
            ObjectDisposedException.ThrowIf(isDisposed, typeof(IMultiDcClient));
            if (!clients.TryGetValue(key, out var known))
            {
                var options = readOptions();
                MultiDcClientServices.RequireOutside(options);
                clients[key] = known = SeparateClient.In(host, options, key.Length == 0 ? null : $"connection-{clients.Count + 1}");
            }

            return known.Client;
        }
    }

    private List<SeparateClient> End()
    {
        lock (access)
        {
            isDisposed = true;
        }

        locks.Values.ToList().ForEach(static one => one.Dispose());
        return [.. clients.Values];
    }
}

/// <summary>Shows that the host has a keyed client.</summary>
/// <param name="Name">Its key, as text.</param>
internal sealed record KeyedClientName(string Name);
