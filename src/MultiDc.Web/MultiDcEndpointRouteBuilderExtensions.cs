using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using MultiDc.Web.Access;
using MultiDc.Web.Console;
using MultiDc.Web.Health;
using MultiDc.Web.Metrics;

namespace MultiDc.Web;

/// <summary>Adds the web face of MultiDc to an ASP.NET Core application.</summary>
/// <remarks>
/// The console and the metrics are closed to other machines, unless the application says who may see them: with <c>RequireAuthorization</c>
/// it decides itself, and with <c>AllowAnonymous</c> everybody may. If the silo enforces rights (<c>MultiDc:Access</c>),
/// <c>AllowAnonymous</c> changes nothing: then the console is for administrators, and the metrics are for users, who show their
/// certificate. Users also see the keys that they may read. Behind a proxy on the same machine, use <c>RequireAuthorization</c>: requests
/// from the proxy can look local.
/// </remarks>
public static class MultiDcEndpointRouteBuilderExtensions
{
    /// <summary>
    /// Adds <c>/health/live</c>, which checks only this process, and <c>/health/ready</c>. A silo is ready when it can serve its shards,
    /// and no more as soon as it is told to stop. A client application is ready when it can read and write. A silo also gets
    /// <c>/health/safe</c>, which says whether one silo of its datacenter may be stopped now. With <c>?links</c>, that route also
    /// fails if a link between silos would not survive a restart. Everybody may ask.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: the application must call <c>UseMultiDc</c> or <c>AddMultiDcClient</c>.</para>
    /// <para>Defaults: the paths begin with <c>/health</c>, and need no authorization.</para>
    /// </remarks>
    /// <param name="endpoints">The application, with a silo or with a client of MultiDc.</param>
    /// <param name="prefix">The first part of all paths.</param>
    /// <example>
    /// <code>
    /// app.MapMultiDcHealth();   // /health/live and /health/ready
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder MapMultiDcHealth(this IEndpointRouteBuilder endpoints, string prefix = "/health")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        return HealthEndpoints.Map(endpoints, prefix, endpoints.ServiceProvider);
    }

    /// <summary>Adds the metrics of the meter <c>MultiDc</c> in the text format of Prometheus.</summary>
    /// <remarks>
    /// <para>Prerequisites: the application must call <c>UseMultiDc</c> or <c>AddMultiDcClient</c>.</para>
    /// <para>
    /// Defaults: the path is <c>/metrics</c>. Unless the silo enforces permissions, only this machine can read it. Use
    /// <c>RequireAuthorization</c> or <c>AllowAnonymous</c> to admit others.
    /// </para>
    /// </remarks>
    /// <param name="endpoints">The application, with a silo or with a client of MultiDc.</param>
    /// <param name="pattern">The path.</param>
    /// <example>
    /// <code>
    /// app.MapMultiDcMetrics().RequireAuthorization("monitoring");
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder MapMultiDcMetrics(this IEndpointRouteBuilder endpoints, string pattern = "/metrics")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        return MetricsEndpoint.Map(endpoints, pattern, endpoints.ServiceProvider, WebDoor.Of(endpoints.ServiceProvider));
    }

    /// <summary>Adds the console, a page that shows operators how the system is.</summary>
    /// <remarks>
    /// <para>Prerequisites: this process must be a silo that calls <c>UseMultiDc</c>.</para>
    /// <para>
    /// Defaults: the path is <c>/multidc</c>. Unless the silo enforces permissions, only this machine can open the console, and it shows no
    /// keys or values. Use <c>RequireAuthorization</c> to admit others, and <see cref="ShowMultiDcData"/> to show data.
    /// </para>
    /// </remarks>
    /// <param name="endpoints">The application. It must have a silo of MultiDc.</param>
    /// <param name="prefix">The path of the page.</param>
    /// <exception cref="InvalidOperationException">The application has no silo.</exception>
    /// <example>
    /// <code>
    /// app.MapMultiDcConsole().RequireAuthorization("operators");
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder MapMultiDcConsole(this IEndpointRouteBuilder endpoints, string prefix = "/multidc")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        return ConsoleEndpoints.Map(endpoints, prefix, endpoints.ServiceProvider, WebDoor.Of(endpoints.ServiceProvider));
    }

    /// <summary>
    /// Shows all keys and values to everybody who may see the console. Without this call they see none. If the silo enforces rights, it
    /// changes nothing: each visitor reads with the rights of his certificate.
    /// </summary>
    /// <remarks>
    /// <para>Prerequisites: restrict the console to people who may read all data.</para>
    /// <para>Defaults: this call does not change who can open the console.</para>
    /// </remarks>
    /// <param name="console">The result of <see cref="MapMultiDcConsole"/>.</param>
    /// <example>
    /// <code>
    /// app.MapMultiDcConsole().ShowMultiDcData().RequireAuthorization("operators");
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder ShowMultiDcData(this IEndpointConventionBuilder console) =>
        console.WithMetadata(new ShownData());
}
