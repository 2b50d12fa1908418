using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using MultiDc.Access;

namespace MultiDc.Consul.Http;

/// <summary>
/// Decides who is served, and finds his rights. Silos know the users; this asks one, and remembers its answer for a second.
/// </summary>
internal sealed class Door(Store store)
{
    private const int MaxRemembered = 10_000;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(1);

    private static readonly string[] HeadersOfProxies =
        ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Original-For", "X-Real-IP"];

    private readonly ConcurrentDictionary<string, Lookup> remembered = new();
    private int lookups;

    private sealed record Visitor(bool IsEnforced, string? Problem, Rights Rights);

    private sealed record Lookup(Task<Visitor> Visitor, long At);

    /// <summary>Some routes change things by GET. So no page may send any request here, and an address bar only reads.</summary>
    public static void RefuseBrowsers(HttpRequest request, bool changes)
    {
        var site = request.Headers["Sec-Fetch-Site"];
        if (request.Headers.Origin.Count > 0 || request.Headers.Referer.Count > 0 || (site.Count > 0 && (changes || site != "none")))
        {
            throw RefusedException.Denied("a page in a browser may not use this API");
        }
    }

    public async ValueTask<Rights> AdmitAsync(HttpContext context, bool isOpen = false)
    {
        var visitor = await IdentifyAsync(context);
        var isLoopback = context.Connection is { RemoteIpAddress: { } from, LocalIpAddress: { } to } && IsLoopback(from) && IsLoopback(to);
        if (!visitor.IsEnforced)
        {
            return isLoopback && IsNameOfThisMachine(context.Request.Host.Host)
                && !HeadersOfProxies.Any(context.Request.Headers.ContainsKey)
                ? Rights.OfAnybody : throw RefusedException.Denied(
                    "without access control, only this machine is served: by the name localhost or a loopback address, and through no HTTP "
                    + "proxy. For others, turn on MultiDc:Tls and set MultiDc:Access:Mode to Enforce");
        }

        var problem = !isLoopback && !context.Request.IsHttps ? "other machines must use HTTPS"
            : isOpen ? null
            : visitor.Problem ?? (visitor.Rights.User.Length == 0 ? "send a token in X-Consul-Token, or a client certificate" : null);
        return problem is null ? visitor.Rights : throw RefusedException.Denied(problem);
    }

    private ValueTask<Visitor> IdentifyAsync(HttpContext context)
    {
        var token = TokenOf(context.Request);
        var certificate = token.Length > 0 ? default : context.Connection.ClientCertificate?.RawDataMemory ?? default;
        var hash = token.Length > 0 ? SHA256.HashData(Encoding.UTF8.GetBytes(token)) : [];
        var name = certificate.IsEmpty ? Convert.ToBase64String(hash) : $" {Convert.ToBase64String(SHA256.HashData(certificate.Span))}";
        if (!remembered.TryGetValue(name, out var known)
            || (known.Visitor.IsCompleted && TimeProvider.System.GetElapsedTime(known.At) >= Memory))
        {
            if (Interlocked.Increment(ref lookups) % MaxRemembered == 0)
            {
                remembered.Clear();
            }

            remembered[name] = known = new(AskAsync(new(hash, certificate)), TimeProvider.System.GetTimestamp());
        }

        return new(known.Visitor);
    }

    private async Task<Visitor> AskAsync(VisitorProof proof)
    {
        // A client in memory has no silos, and no users.
        if (store.Client.Links is not { } links)
        {
            return new(false, null, Rights.OfAnybody);
        }

        string? problem = null;
        foreach (var datacenter in links.Datacenters.OrderBy(one => one == links.Local ? 0 : 1))
        {
            try
            {
                if (links.TryGetLink(datacenter, out var link) && link is { IsUp: true, Trouble: null }
                    && link.TryGetGrain<ITokenGrain>(datacenter.Value, out var silo))
                {
                    var report = await silo.IdentifyAsync(proof).WaitAsync(store.Timeout / 2);

                    // While rights are turned on, another datacenter may not enforce them yet.
                    if (report.Mode == AccessMode.Enforce || datacenter == links.Local)
                    {
                        return new(report.Mode == AccessMode.Enforce, report.Problem, Rights.Of(report, store.Keyspace));
                    }

                    problem ??= $"datacenter {links.Local} is not connected";
                }
            }
            catch (Exception exception)
            {
                problem ??= exception is ArgumentException
                    ? $"the silos of datacenter {datacenter} are not ready" : exception.Message;
            }
        }

        throw RefusedException.Of(RejectionReason.Unavailable, $"no silo returned the permissions: {problem ?? "none is connected"}");
    }

    private static string TokenOf(HttpRequest request)
    {
        const string bearer = "Bearer ";
        return (request.Query["token"] is [{ Length: > 0 } asked, ..] ? asked
            : request.Headers["X-Consul-Token"] is [{ Length: > 0 } sent, ..] ? sent
            : request.Headers.Authorization is [{ } value, ..] && value.StartsWith(bearer, StringComparison.OrdinalIgnoreCase)
                ? value[bearer.Length..]
            : "").Trim();
    }

    private static bool IsLoopback(IPAddress address) => IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    // The name of any website can resolve to 127.0.0.1.
    private static bool IsNameOfThisMachine(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IsLoopback(address));
}
