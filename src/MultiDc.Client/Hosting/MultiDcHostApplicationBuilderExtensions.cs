using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>
/// Adds a client with connections of its own to a host: <see cref="IMultiDcClient"/>, <see cref="IMultiDcLocks"/>,
/// <see cref="MultiDcLocks"/>, and a health check with the tag <c>multidc</c>.
/// </summary>
public static class MultiDcHostApplicationBuilderExtensions
{
    /// <summary>
    /// Adds the client that the section <c>MultiDc</c> describes, or else <c>ConnectionStrings:multidc</c>. Without either, it connects to
    /// the local silo. In a silo that hosts MultiDc, the client is the silo's own.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: outside development, the configuration must list the gateways of at least one datacenter. They do not have to be
    /// reachable at startup.
    /// </para>
    /// <para>
    /// Defaults: without any settings, the client connects to a running <c>multidc playground</c>, or else to <c>127.0.0.1:30000</c>. Calls
    /// time out after 10 seconds.
    /// </para>
    /// </remarks>
    /// <param name="builder">The host.</param>
    /// <param name="configure">Overrides the configuration.</param>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <example>
    /// <code>
    /// // "ConnectionStrings": { "multidc": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
    /// builder.AddMultiDcClient();
    /// var client = builder.Build().Services.GetRequiredService&lt;IMultiDcClient>();
    /// </code>
    /// </example>
    public static IHostApplicationBuilder AddMultiDcClient(
        this IHostApplicationBuilder builder, Action<MultiDcClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddMultiDcClient(builder.Configuration, configure);
        MultiDcHealthChecksBuilderExtensions.TryAdd(builder.Services, "multidc", MultiDcHealthChecksBuilderExtensions.Create);
        return builder;
    }

    /// <summary>Adds the client of a connection string. The section <c>MultiDc</c> gives the other options.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the connection string must exist, and the host must have no other client without a key, such as that of
    /// <c>UseMultiDc</c>.
    /// </para>
    /// <para>Defaults: calls time out after 10 seconds. The health check is named <c>multidc</c>.</para>
    /// </remarks>
    /// <param name="builder">The host.</param>
    /// <param name="connectionName">The name of the string in <c>ConnectionStrings</c>.</param>
    /// <param name="configure">Overrides the configuration.</param>
    /// <exception cref="OptionsValidationException">
    /// The string is missing, the options are not valid, the file in <c>MultiDc:Orleans:SettingsFile</c> names a system too, or the host
    /// has another client without a key.
    /// </exception>
    /// <example>
    /// <code>
    /// // "ConnectionStrings": { "shop": "Gateways=dc1=10.0.1.5:30000,dc2=10.0.2.5:30000;Datacenter=dc1" }
    /// builder.AddMultiDcClient("shop");
    /// </code>
    /// </example>
    public static IHostApplicationBuilder AddMultiDcClient(
        this IHostApplicationBuilder builder, string connectionName, Action<MultiDcClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        SettingsFile.Import(builder.Configuration, connectionName);
        MultiDcClientServices.AddNamed(
            builder.Services, connectionName, ClientConfiguration.OfName(builder.Configuration, connectionName, configure));
        MultiDcHealthChecksBuilderExtensions.TryAdd(builder.Services, "multidc", MultiDcHealthChecksBuilderExtensions.Create);
        return builder;
    }

    /// <summary>
    /// Adds a further client, as keyed services. It shares nothing with other clients, and does not read the section <c>MultiDc</c>. Its
    /// health check is called <c>multidc_</c> and the name.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: the connection string must exist, and no other client may have this key.</para>
    /// <para>Defaults: the client prefers the first datacenter in the connection string. Calls time out after 10 seconds.</para>
    /// </remarks>
    /// <param name="builder">The host.</param>
    /// <param name="name">The key of the services, and the name of the string in <c>ConnectionStrings</c>.</param>
    /// <param name="configure">Overrides the connection string.</param>
    /// <exception cref="OptionsValidationException">The string is missing, the options are not valid, or the key is in use.</exception>
    /// <example>
    /// <code>
    /// // "ConnectionStrings": { "archive": "Gateways=vault=vault.example:30000" }
    /// builder.AddKeyedMultiDcClient("archive");
    /// var archive = builder.Build().Services.GetRequiredKeyedService&lt;IMultiDcClient>("archive");
    /// </code>
    /// </example>
    public static IHostApplicationBuilder AddKeyedMultiDcClient(
        this IHostApplicationBuilder builder, string name, Action<MultiDcClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var options = ClientConfiguration.OfNameAlone(builder.Configuration, name);
        LastWord.Configure(options, configure);
        builder.Services.AddKeyedMultiDcClient(name, options);
        return builder;
    }
}
