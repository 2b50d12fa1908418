using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.Queueing;

namespace MultiDc.OrleansProviders.Shared;

/// <summary>The keyspace and the keys that a provider's options name.</summary>
internal sealed class ProviderConnection(IServiceProvider services, MultiDcProviderOptions options)
{
    private readonly IConfiguration? configuration = services.GetService<IConfiguration>();

    /// <summary>Null if neither the options nor the configuration name the application.</summary>
    public string? Application => NullIfEmpty(options.Application) ?? NullIfEmpty(configuration?["MultiDc:Application"]);

    public ApplicationKeys Keys => field ??= new(Application ?? "default");

    /// <summary>Decides when its reads have their turn in the keyspace's queue.</summary>
    public CallKind Reads { get; init; } = CallKind.Read;

    /// <summary>The queue in which its calls wait.</summary>
    public QueueKind Queue { get; init; }

    /// <summary>
    /// The keyspace, with linearizable reads whatever its default is. The client is found at the first use: Orleans creates providers
    /// while it creates the silo, and the client of a silo with MultiDc needs that silo.
    /// </summary>
    public MultiDcKeyspace Keyspace => field ??= services.GetRequiredService<ProviderQueues>()
        .Open(Client, options.Keyspace, Reads, Queue)
        .WithReadLevel(ReadLevel.Linearizable);

    /// <summary>The client itself, whose calls pass no queue.</summary>
    public IMultiDcClient Client => services.GetMultiDcClient(options.ServiceKey, FindConnectionString());

    /// <summary>The datacenter in which the client is configured to run. Null for a client without connections, as in tests.</summary>
    public string? Datacenter => Client.Links?.Local.Value;

    public IMultiDcLocks Locks => services.GetMultiDcLocks(options.ServiceKey, FindConnectionString());

    /// <summary>True if options or configuration say where MultiDc is.</summary>
    public bool IsConfigured =>
        options.ServiceKey is not (null or "") || FindConnectionString() is not null || SettingsFile.Find(configuration) is { Length: > 0 }
        || configuration?.GetConnectionString("multidc") is not null || configuration?.GetSection("MultiDc:Datacenters").Exists() == true;

    /// <summary>Scans page by page, so the keys need not fit into memory.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanWithoutValuesAsync(string prefix, CancellationToken cancellationToken) =>
        Client.ScanWithoutValuesAsync(options.Keyspace, KeyInterval.OfPrefix(prefix), cancellationToken);

    private string? FindConnectionString() =>
        NullIfEmpty(options.ConnectionString) is { } text ? text
        : NullIfEmpty(options.ConnectionName) is not { } name ? null
        : NullIfEmpty(configuration?.GetConnectionString(name)) ?? throw new InvalidOperationException(
            $"ConnectionName is '{name}', but the configuration has no ConnectionStrings:{name}. Add it, or correct the name.");

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;
}
