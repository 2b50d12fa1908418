using System.Net;
using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Http;

/// <summary>A route.</summary>
/// <param name="Method">The method.</param>
/// <param name="Path">What follows <c>/v1/</c>. If it ends with a slash, a name follows.</param>
/// <param name="Serve">Answers it.</param>
/// <param name="Changes">False if it only reads.</param>
internal sealed record Route(string Method, string Path, Func<ConsulRequest, Task<Reply>> Serve, bool Changes)
{
    /// <summary>True if it needs no token. Load balancers ask such routes whether an agent is up.</summary>
    public bool IsOpen { get; init; }

    public bool Matches(string path) =>
        Path[^1] == '/' ? path.StartsWith(Path, StringComparison.Ordinal) || path == Path[..^1] : path == Path;
}

/// <summary>All routes.</summary>
internal sealed class RouteTable(
    KvRoutes kv, SessionRoutes sessions, CatalogRoutes catalog, RegistrationRoutes registrations, StatusRoutes status)
{
    private const string Root = "/v1/";

    // Longer paths come before those with which they begin.
    private readonly Route[] routes =
    [
        Get("kv/", kv.GetAsync),
        Put("kv/", kv.PutAsync),
        new("DELETE", "kv/", kv.DeleteAsync, Changes: true),
        Put("txn", kv.TransactAsync),
        Put("session/create", sessions.CreateAsync),
        Put("session/renew/", sessions.RenewAsync),
        Put("session/destroy/", sessions.DestroyAsync),
        Get("session/info/", sessions.InfoAsync),
        Get("session/list", sessions.ListAsync),
        Get("session/node/", sessions.ListOfNodeAsync),
        Get("health/service/", catalog.HealthOfServiceAsync),
        Get("health/checks/", catalog.ChecksOfServiceAsync),
        Get("health/state/", catalog.ChecksInStateAsync),
        Get("health/node/", catalog.ChecksOfNodeAsync),
        Get("catalog/services", catalog.ServicesAsync),
        Get("catalog/service/", catalog.ServiceAsync),
        Get("catalog/nodes", catalog.NodesAsync),
        Get("catalog/node/", catalog.NodeAsync),
        Get("catalog/datacenters", status.DatacentersAsync),
        Put("catalog/register", registrations.RegisterInCatalogAsync),
        Put("catalog/deregister", registrations.DeregisterInCatalogAsync),
        Get("agent/self", status.SelfAsync),
        Get("agent/members", status.MembersAsync),
        Get("agent/services", catalog.ServicesOfAgentAsync),
        Get("agent/checks", catalog.ChecksOfAgentAsync),
        Put("agent/service/register", registrations.RegisterServiceAsync),
        .. PutOrGet("agent/service/deregister/", registrations.DeregisterServiceAsync),
        Put("agent/service/maintenance/", registrations.MaintainAsync),
        Get("agent/service/", catalog.ServiceOfAgentAsync),
        Put("agent/check/register", registrations.RegisterCheckAsync),
        .. PutOrGet("agent/check/deregister/", registrations.DeregisterCheckAsync),
        .. PutOrGet("agent/check/pass/", request => registrations.ReportAsync(request, CheckStatus.Passing)),
        .. PutOrGet("agent/check/warn/", request => registrations.ReportAsync(request, CheckStatus.Warning)),
        .. PutOrGet("agent/check/fail/", request => registrations.ReportAsync(request, CheckStatus.Critical)),
        Put("agent/check/update/", registrations.UpdateCheckAsync),
        Get("status/leader", status.LeaderAsync) with { IsOpen = true },
        Get("status/peers", status.PeersAsync) with { IsOpen = true },
        Get("prometheus/targets", catalog.TargetsAsync),
    ];

    /// <summary>The route of a request, and the name that follows it.</summary>
    public (Route Route, string Name) Find(HttpContext context)
    {
        var path = PathOf(context);
        if (Array.Find(routes, one => one.Matches(path)) is not { } first)
        {
            // Not 404: clients take that for "nothing there".
            throw path.StartsWith("acl/", StringComparison.Ordinal)
                ? new RefusedException(401, "ACL support disabled: MultiDc has its own permissions and tokens, see 'multidc access --help'")
                : new RefusedException(501, $"MultiDc does not serve {Root}{path}. It serves keys, sessions, services and their checks");
        }

        if (Array.Find(routes, one => one.Path == first.Path && one.Method == context.Request.Method) is { } route)
        {
            return (route, path[Math.Min(path.Length, route.Path.Length)..]);
        }

        context.Response.Headers.Allow = string.Join(',', routes.Where(one => one.Path == first.Path).Select(static one => one.Method));
        throw new RefusedException(405, $"method {context.Request.Method} not allowed. Use {context.Response.Headers.Allow}");
    }

    // ASP.NET Core's path has lost "..", and shows %2F and %252F alike. So this decodes what the client has sent.
    private static string PathOf(HttpContext context)
    {
        var raw = context.Features.Get<IHttpRequestFeature>()?.RawTarget;
        var target = (string.IsNullOrEmpty(raw) ? context.Request.Path.ToUriComponent() : raw).Split('?', 2)[0];
        var at = target.IndexOf(Root, StringComparison.OrdinalIgnoreCase);
        var sent = Encoding.UTF8.GetBytes(at < 0 ? "" : target[(at + Root.Length)..].Replace("+", "%2B"));
        var path = WebUtility.UrlDecodeToBytes(sent, 0, sent.Length);
        return Utf8.IsValid(path) ? Encoding.UTF8.GetString(path) : throw RefusedException.BadRequest("the path is not UTF-8");
    }

    private static Route Get(string path, Func<ConsulRequest, Task<Reply>> serve) => new("GET", path, serve, Changes: false);

    private static Route Put(string path, Func<ConsulRequest, Task<Reply>> serve) => new("PUT", path, serve, Changes: true);

    // Python's client, and Patroni with it, sends these by GET.
    private static Route[] PutOrGet(string path, Func<ConsulRequest, Task<Reply>> serve) =>
        [Put(path, serve), new("GET", path, serve, Changes: true)];
}
