using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;

namespace MultiDc.Client.Hosting;

/// <summary>For libraries such as storage providers: finds the client, however the application has added it.</summary>
public static class MultiDcProviderExtensions
{
    /// <summary>What a host gets if the application adds no client.</summary>
    internal static readonly ServiceDescriptor[] Fallbacks =
    [
        ServiceDescriptor.Singleton<IMultiDcClient>(static provider => ClientsOf(provider).OfConfiguration()),
        ServiceDescriptor.Singleton<MultiDcLocks>(static provider =>
            ClientsOf(provider).LocksOf(provider.GetRequiredService<IMultiDcClient>())),
        ServiceDescriptor.Singleton<IMultiDcLocks>(static provider => provider.GetRequiredService<MultiDcLocks>().WithoutGuards()),
    ];

    /// <summary>
    /// Makes sure that <see cref="GetMultiDcClient"/> works. If the application adds no client, before or after this call, one is made from
    /// the host's configuration when it is first needed. The call can be repeated.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: none. This method is for libraries; applications call <c>AddMultiDcClient</c>.</para>
    /// <para>
    /// Defaults: a client that this method creates reads the section <c>MultiDc</c>, or else <c>ConnectionStrings:multidc</c>. Without
    /// either, it connects to the local silo.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// services.TryAddMultiDcClient();
    /// services.AddSingleton(provider => provider.GetMultiDcClient().Keyspace("orders"));
    /// </code>
    /// </example>
    public static IServiceCollection TryAddMultiDcClient(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(static provider => new HostClients(provider));
        services.TryAdd(Fallbacks);
        return services;
    }

    /// <summary>
    /// Returns a client that the host owns. Without arguments that is the silo's own if it hosts MultiDc, else the registered one, else one
    /// from the configuration. The call does not wait for the network. A client with connections of its own works before the first hosted
    /// service starts, and until the last one has stopped.
    /// </summary>
    /// <param name="provider">The host's services, after <see cref="TryAddMultiDcClient"/>.</param>
    /// <param name="serviceKey">The key of a keyed client. Null or empty: none.</param>
    /// <param name="connectionString">All callers with this connection string share one client. Null or empty: none.</param>
    /// <exception cref="InvalidOperationException">There is no client with this key.</exception>
    /// <exception cref="OptionsValidationException">Both arguments are given, or the options are not valid.</exception>
    public static IMultiDcClient GetMultiDcClient(
        this IServiceProvider provider, object? serviceKey = null, string? connectionString = null)
    {
        ArgumentNullException.ThrowIfNull(provider);
        return (serviceKey, connectionString) switch
        {
            (null or "", null or "") => provider.GetService<IMultiDcClient>() ?? ClientsOf(provider).OfConfiguration(),
            (null or "", { } text) => ClientsOf(provider).OfString(text),
            (_, null or "") => provider.GetKeyedService<IMultiDcClient>(serviceKey) ?? throw NoSuchKey(provider, serviceKey),
            _ => throw MultiDcClientServices.Invalid("give either a ServiceKey or a ConnectionString, not both"),
        };
    }

    /// <summary>Returns the locks of the client that <see cref="GetMultiDcClient"/> returns for the same arguments.</summary>
    /// <inheritdoc cref="GetMultiDcClient"/>
    public static IMultiDcLocks GetMultiDcLocks(this IServiceProvider provider, object? serviceKey = null, string? connectionString = null)
    {
        ArgumentNullException.ThrowIfNull(provider);
        var registered = !string.IsNullOrEmpty(connectionString) ? null
            : serviceKey is null or "" ? provider.GetService<IMultiDcLocks>()
            : provider.GetKeyedService<IMultiDcLocks>(serviceKey);
        return registered ?? ClientsOf(provider).LocksOf(provider.GetMultiDcClient(serviceKey, connectionString)).WithoutGuards();
    }

    /// <summary>Scans for keys and their revisions. The values are empty, and only a wrapped client transfers them.</summary>
    /// <exception cref="MultiDcUnavailableException">A shard does not answer, or refuses the scan.</exception>
    internal static IAsyncEnumerable<KeyValueEntry> ScanWithoutValuesAsync(
        this IMultiDcClient client, string keyspace, KeyInterval keys, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        return client is MultiDcClient own
            ? own.ScanKeysAsync(keyspace, keys, null, cancellationToken)
            : client.ScanPagedAsync(keyspace, keys, false, null, cancellationToken).Select(static entry => entry with { Value = default });
    }

    /// <summary>Scans whole batches and transactions, and transfers only the values that the caller needs.</summary>
    /// <param name="client">The client. A wrapped one transfers all values.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="keys">Which keys.</param>
    /// <param name="valuesOnlyOf">The end of the keys whose values are needed, together with those of the keys below. Null: none.</param>
    /// <param name="cancellationToken">Ends the scan.</param>
    /// <exception cref="MultiDcUnavailableException">A shard does not answer, or refuses the scan.</exception>
    internal static IAsyncEnumerable<KeyValueEntry> ScanSparselyAsync(
        this IMultiDcClient client, string keyspace, KeyInterval keys, byte[]? valuesOnlyOf, CancellationToken cancellationToken) =>
        client is MultiDcClient own
            ? own.ScanSparselyAsync(keyspace, keys, valuesOnlyOf, cancellationToken)
            : client.ScanRangeAsync(keyspace, keys, false, null, cancellationToken);

    /// <summary>True if <c>UseMultiDc</c> was called for the silo that has these services.</summary>
    public static bool HostsMultiDc(this IServiceCollection services) =>
        services.Any(static service => service.ServiceType == typeof(MultiDcClientServices.SiloClient));

    /// <summary>True if these are the services of a silo with <c>UseMultiDc</c>. Its client works only while the silo runs.</summary>
    public static bool HostsMultiDc(this IServiceProvider provider) => provider.GetService<MultiDcClientServices.SiloClient>() is not null;

    private static HostClients ClientsOf(IServiceProvider provider) => provider.GetService<HostClients>()
        ?? throw new InvalidOperationException($"call {nameof(TryAddMultiDcClient)} before the services are built");

    private static InvalidOperationException NoSuchKey(IServiceProvider provider, object? key)
    {
        var known = string.Join(", ", provider.GetServices<KeyedClientName>().Select(static one => $"'{one.Name}'"));
        return new($"there is no MultiDc client with the key '{key}'. Add it with AddKeyedMultiDcClient. "
            + $"Known keys: {(known.Length == 0 ? "none" : known)}");
    }
}
