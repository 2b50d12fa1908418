using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>Adds MultiDc to an Orleans client.</summary>
public static class MultiDcClientBuilderExtensions
{
    /// <summary>
    /// Registers <see cref="IMultiDcClient"/>, with options from the configuration section <c>MultiDc</c>. It uses this Orleans client to
    /// reach the local datacenter. For other datacenters whose gateways are in the options, it creates Orleans clients of its own.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the Orleans client must connect to silos that call <c>UseMultiDc</c>. Set <c>Datacenter</c> to their datacenter, and
    /// list it in <c>Datacenters</c>. To connect to a MultiDc system outside this Orleans cluster, use <c>AddMultiDcClient</c> instead.
    /// </para>
    /// <para>Defaults: calls time out after 10 seconds (<see cref="MultiDcClientOptions.DefaultTimeout"/>), and TLS is off.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// // Reads MultiDc:Datacenter and MultiDc:Datacenters from the configuration.
    /// builder.UseOrleansClient(client => client.UseLocalhostClustering().UseMultiDc());
    /// </code>
    /// </example>
    public static IClientBuilder UseMultiDc(this IClientBuilder builder) => builder.UseMultiDc(static _ => { });

    /// <summary>
    /// Registers <see cref="IMultiDcClient"/> like <see cref="UseMultiDc(IClientBuilder)"/>. Options that <paramref name="configure"/> sets
    /// override the configuration section.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the Orleans client must connect to silos that call <c>UseMultiDc</c>. Set <c>Datacenter</c> to their datacenter, and
    /// list it in <c>Datacenters</c>. To connect to a MultiDc system outside this Orleans cluster, use <c>AddMultiDcClient</c> instead.
    /// </para>
    /// <para>Defaults: calls time out after 10 seconds (<see cref="MultiDcClientOptions.DefaultTimeout"/>), and TLS is off.</para>
    /// </remarks>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <example>
    /// <code>
    /// builder.UseOrleansClient(client => client
    ///     .UseLocalhostClustering()
    ///     .UseMultiDc(options =>
    ///     {
    ///         options.Datacenter = "dc1";
    ///         options.Datacenters.Add(new() { Name = "dc1" });   // no gateways: reached through this Orleans client
    ///     }));
    /// </code>
    /// </example>
    public static IClientBuilder UseMultiDc(this IClientBuilder builder, Action<MultiDcClientOptions> configure)
    {
        var options = new MultiDcClientOptions();
        var ignored = ClientSection.Bind(builder.Configuration, options);
        LastWord.Configure(options, configure);
        MultiDcClientServices.Require(options, ClientSection.FindIdleSecurity(builder.Configuration, options.Tls), ignored);
        OrleansClusterNames.Of(options)?.AddTo(builder.Services);
        MultiDcClientServices.Add(builder.Services, options, ignored, static provider => provider.GetRequiredService<IClusterClient>());
        var gateways = new RecentGateways();
        builder.Services.AddSingleton(new OwnSilos(gateways.Find));
        ClientConnections.AddToApplication(builder, gateways.Track);
        RefusalFilter.AddTo(builder.Services);
        ApplicationFilters.SkipOutgoing(builder.Services, null);
        return builder;
    }
}
