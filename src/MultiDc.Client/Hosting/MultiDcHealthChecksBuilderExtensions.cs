using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Client.Health;
using MultiDc.Client.Identity;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Client.Hosting;

/// <summary>Adds MultiDc to the health checks of an application or silo.</summary>
public static class MultiDcHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a check of this process's <see cref="IMultiDcClient"/>, and of the store if the process is a silo. It takes at most two seconds
    /// and writes nothing.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Healthy: every datacenter answers, and every checked shard has a leader. Degraded: everything can be used, but something is missing,
    /// such as a datacenter. Unhealthy: no datacenter answers, no checked shard has a leader, or the silo's store has failed permanently.
    /// </para>
    /// <para>
    /// Prerequisites: the host needs a client, from <c>AddMultiDcClient</c>, <c>UseMultiDc</c> or a provider. Do not use this check as a
    /// liveness probe, because every process fails it while a majority of datacenters is down.
    /// </para>
    /// <para>Defaults: the check is named <c>multidc</c>, has no tags, and reports a failure as unhealthy.</para>
    /// </remarks>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status that is reported instead of unhealthy. Null: unhealthy.</param>
    /// <param name="tags">Tags, to select checks.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddHealthChecks().AddMultiDc(tags: ["ready"]);
    /// </code>
    /// </example>
    public static IHealthChecksBuilder AddMultiDc(
        this IHealthChecksBuilder builder, string name = "multidc", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new(name, Create, failureStatus, tags));
    }

    /// <summary>Adds a check, unless the application adds one with this name, before or after this call.</summary>
    internal static void TryAdd(IServiceCollection services, string name, Func<IServiceProvider, IHealthCheck> create)
    {
        services.AddHealthChecks();
        services.PostConfigure<HealthCheckServiceOptions>(options =>
        {
            if (!options.Registrations.Any(known => known.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
            {
                options.Registrations.Add(new(name, create, null, ["multidc"]));
            }
        });
    }

    internal static MultiDcHealthCheck Create(IServiceProvider provider)
    {
        // If only a provider has added the client, its parts are in a container of their own.
        if (provider.GetService<RingCache>() is null && provider.GetService<IMultiDcClient>() is not null)
        {
            provider = provider.GetService<HostClients>()?.PartsOfConfigured ?? provider;
        }

        return CreateOfParts(provider);
    }

    private static MultiDcHealthCheck CreateOfParts(IServiceProvider provider) => new(
        provider.GetService<ClientLinks>()?.Links ?? provider.GetRequiredService<IDatacenterLinks>(),
        provider.GetRequiredService<RingCache>(),
        provider.GetRequiredService<ShardRouter>(),
        provider.GetService<ISiloCondition>(),
        provider.GetRequiredService<TimeProvider>());
}
