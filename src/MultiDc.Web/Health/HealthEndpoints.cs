using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Client.Health;
using MultiDc.Client.Hosting;
using MultiDc.Server.Diagnostics;
using MultiDc.Web.Access;

namespace MultiDc.Web.Health;

/// <summary>Tells load balancers and supervisors whether this process lives, whether it is ready, and whether it may stop.</summary>
internal static class HealthEndpoints
{
    // Many load balancers ask with HEAD.
    private static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head];

    public static IEndpointConventionBuilder Map(IEndpointRouteBuilder endpoints, string prefix, IServiceProvider services)
    {
        var group = endpoints.MapGroup(prefix);
        group.MapMethods("/live", Methods, context => AnswerAsync(context, "live", FindReasonToRestart(services)));
        group.MapMethods(
            "/ready", Methods,
            async context => await AnswerAsync(context, "ready", await FindObstacleAsync(services, context.RequestAborted)));
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(StopSafety)) == true)
        {
            group.MapMethods("/safe", Methods, async context => await AnswerAsync(
                context, "safe", await FindReasonNotToStopAsync(services.GetRequiredService<StopSafety>(), context)));
        }

        return group;
    }

    // Kubernetes uses the plain route as its readiness probe, so links count only for those who ask.
    private static Task<string?> FindReasonNotToStopAsync(StopSafety safety, HttpContext context) =>
        context.Request.Query.ContainsKey("links")
            ? safety.FindObstacleOrLinkAtRiskAsync(context.RequestAborted)
            : safety.FindObstacleAsync(context.RequestAborted);

    // Supervisors restart a process that is not live. So only what a restart can mend counts.
    private static string? FindReasonToRestart(IServiceProvider services) =>
        services.GetService<ISiloCondition>()?.Problem is { IsForGood: true } failure ? failure.Problem : null;

    private static async Task<string?> FindObstacleAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        if (services.GetService<SiloReadiness>() is { } silo)
        {
            return await silo.FindObstacleAsync(cancellationToken);
        }

        // An application that is a client.
        var check = MultiDcHealthChecksBuilderExtensions.Create(services);
        var registration = new HealthCheckRegistration("multidc", check, null, null);
        var result = await check.CheckHealthAsync(new() { Registration = registration }, cancellationToken);
        return result.Status == HealthStatus.Unhealthy ? result.Description ?? "MultiDc cannot be used" : null;
    }

    private static Task AnswerAsync(HttpContext context, string state, string? obstacle)
    {
        if (obstacle is null)
        {
            return PlainText.WriteAsync(context, state);
        }

        // The reason can have names of silos and datacenters, which are nobody else's business.
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return PlainText.WriteAsync(context, WebDoor.IsLocal(context) ? $"not {state}: {obstacle}" : $"not {state}");
    }
}
