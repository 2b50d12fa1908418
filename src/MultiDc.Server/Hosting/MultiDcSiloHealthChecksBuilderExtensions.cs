using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Server.Hosting;

/// <summary>Adds the readiness of a silo to its health checks.</summary>
public static class MultiDcSiloHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a check of whether this silo can serve its shards. It fails while the silo
    /// starts, as soon as it is told to stop, and while operators drain it. <c>AddMultiDc</c> checks the whole system instead.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: this process must be a silo that calls <c>UseMultiDc</c>.</para>
    /// <para>Defaults: the check is named <c>multidc-silo</c>, has no tags, and reports a failure as unhealthy.</para>
    /// </remarks>
    /// <param name="builder">The silo's health checks.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status that is reported instead of unhealthy. Null: unhealthy.</param>
    /// <param name="tags">Tags, to select checks.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddHealthChecks().AddMultiDcSilo(tags: ["ready"]);
    /// </code>
    /// </example>
    public static IHealthChecksBuilder AddMultiDcSilo(
        this IHealthChecksBuilder builder, string name = "multidc-silo", HealthStatus? failureStatus = null,
            IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new(
            name, static provider => new SiloHealthCheck(provider.GetRequiredService<SiloReadiness>()), failureStatus, tags));
    }
}
