using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;

namespace Orleans.Hosting;

/// <summary>Orders the start of a silo.</summary>
public static class MultiDcStartupExtensions
{
    /// <summary>
    /// Makes the silo's startup tasks wait until MultiDc serves the keyspaces of the silo's providers, or <c>default</c> if it has none.
    /// Hosted services that are added later wait too. The silo and its replicas run meanwhile. Only <c>HostOptions.StartupTimeout</c>
    /// limits the wait. Tasks of a stage before <see cref="ServiceLifecycleStage.Active"/> do not wait.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: an earlier call of <c>UseMultiDc</c>, or a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>.
    /// </para>
    /// <para>Defaults: the wait has no timeout. After a total outage, it lasts until a majority of datacenters is back.</para>
    /// </remarks>
    /// <param name="builder">The silo. If it hosts MultiDc, call <c>UseMultiDc</c> first.</param>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo
    ///     .UseLocalhostClustering()
    ///     .UseMultiDc()
    ///     .AddMultiDcGrainStorageAsDefault()
    ///     .WaitForMultiDc());
    /// </code>
    /// </example>
    public static ISiloBuilder WaitForMultiDc(this ISiloBuilder builder) => builder.ConfigureServices(static services =>
    {
        OrleansPackages.Check.Run(services);
        var isAfterHosting = services.HostsMultiDc();
        services.TryAddMultiDcClient().TryAddSingleton<DeferringLifecycle>();
        services.AddSingleton<SiloLifecycleSubject>(static provider => provider.GetRequiredService<DeferringLifecycle>());
        services.AddHostedService(provider => provider.HostsMultiDc() == isAfterHosting
            ? ActivatorUtilities.CreateInstance<StartupWait>(provider)
            : throw new OrleansConfigurationException("Call WaitForMultiDc after UseMultiDc. Before it, the silo would wait for itself."));
    });
}
