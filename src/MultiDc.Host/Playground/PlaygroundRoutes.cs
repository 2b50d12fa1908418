using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using MultiDc.Web;
using MultiDc.Web.Access;
using MultiDc.Web.Console;

namespace MultiDc.Host.Playground;

/// <summary>The controls of the playground, which no silo has.</summary>
internal sealed class PlaygroundRoutes(PlaygroundCluster cluster, PlaygroundLoad load, PlaygroundPorts ports)
{
    public const string Path = "/api/playground";

    /// <summary>Why the visitor may not make this request. Null if he may.</summary>
    public static string? FindRefusal(HttpContext context)
    {
        // A local visitor may have followed a link from another page. But a form of that page must not act for him.
        var request = context.Request;
        var isOfOtherPage = request.Headers["Sec-Fetch-Site"] is ["cross-site" or "same-site"]
            || (request.Headers.Origin.Count > 0 && request.Headers.Origin != $"http://{request.Host}");
        return WebDoor.IsLocal(context) && (HttpMethods.IsGet(request.Method) || !isOfOtherPage) ? null
            : "the playground serves only this machine, by the name localhost or the address 127.0.0.1, and no other web page";
    }

    public void MapTo(WebApplication application, RequestDelegate otherwise)
    {
        application.Use((HttpContext context, RequestDelegate next) =>
            FindRefusal(context) is { } refusal ? RefuseAsync(context, StatusCodes.Status403Forbidden, refusal) : next(context));
        application.MapGet(Path, DescribeAsync);
        application.MapPost($"{Path}/datacenters/{{name}}/kill", context => ChangeAsync(context, cluster.Kill));
        application.MapPost($"{Path}/datacenters/{{name}}/restart", context => ChangeAsync(context, cluster.Start));
        application.MapPost($"{Path}/datacenters/{{name}}/disk/slow", context => ChangeAsync(context, cluster.SlowDownDisk));
        application.MapPost($"{Path}/datacenters/{{name}}/disk/restore", context => ChangeAsync(context, cluster.RestoreDisk));
        application.MapPost($"{Path}/load/start", context => TurnAsync(context, isOn: true));
        application.MapPost($"{Path}/load/stop", context => TurnAsync(context, isOn: false));

        // The page has the Restart buttons, so it must load while all datacenters are dead.
        ConsoleEndpoints.MapPage(application, guard: static serve => serve);
        application.MapFallback("/{**path}", otherwise);
    }

    private Task ChangeAsync(HttpContext context, Action<int> change)
    {
        var datacenter = PlaygroundPorts.Datacenters.ToList().IndexOf((string)context.Request.RouteValues["name"]!);
        if (datacenter < 0)
        {
            var known = string.Join(", ", PlaygroundPorts.Datacenters);
            return RefuseAsync(context, StatusCodes.Status404NotFound, $"the playground's datacenters are {known}");
        }

        change(datacenter);
        return DescribeAsync(context);
    }

    private Task TurnAsync(HttpContext context, bool isOn)
    {
        load.IsRunning = isOn;
        return DescribeAsync(context);
    }

    private Task DescribeAsync(HttpContext context)
    {
        var counts = load.Counts;
        var playground = new JsonObject
        {
            ["datacenters"] = new JsonArray([.. cluster.Describe().Select(static one => new JsonObject
            {
                ["name"] = one.Name,
                ["state"] = one.State.ToString().ToLowerInvariant(),
                ["processId"] = one.ProcessId,
                ["hasSlowDisk"] = one.HasSlowDisk,
            })]),
            ["load"] = new JsonObject
            {
                ["running"] = load.IsRunning,
                ["acknowledged"] = counts.Acknowledged,
                ["verified"] = counts.Verified,
                ["lost"] = counts.Lost,
                ["unconfirmed"] = counts.Unconfirmed,
            },
            ["connectionString"] = ports.ConnectionString,
            ["consulAddress"] = PlaygroundPorts.UrlOf(ports.Consul),
        };
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsync(playground.ToJsonString(), context.RequestAborted);
    }

    private static Task RefuseAsync(HttpContext context, int status, string reason)
    {
        context.Response.StatusCode = status;
        return PlainText.WriteAsync(context, reason);
    }
}
