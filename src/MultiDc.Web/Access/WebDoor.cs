using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Routing.Certificates;
using MultiDc.Server.Access;

namespace MultiDc.Web.Access;

/// <summary>Decides who may see the metrics and the console.</summary>
/// <param name="gate">The rights of users. Null if the application has no silo.</param>
/// <param name="authorities">The CAs whose certificates count. Null if the application has no silo.</param>
/// <param name="time">The clock.</param>
internal sealed class WebDoor(AccessGate? gate, TrustedAuthorities? authorities, TimeProvider time)
{
    // Proxies add these headers.
    private static readonly string[] HeadersOfProxies =
        ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Original-For", "X-Real-IP"];

    public static WebDoor Of(IServiceProvider services) => new(
        services.GetService<AccessGate>(), services.GetService<TrustedAuthorities>(),
        services.GetService<TimeProvider>() ?? TimeProvider.System);

    /// <summary>Runs a request if the visitor may make it. Otherwise tells him why not.</summary>
    /// <param name="what">What he wants to do, such as <c>see the console</c>.</param>
    /// <param name="isForAdministrators">False if every user may, once rights are enforced.</param>
    /// <param name="serve">Answers the request.</param>
    public RequestDelegate Guard(string what, bool isForAdministrators, RequestDelegate serve) => context =>
        FindRefusal(context, what, isForAdministrators) is { } refusal ? RefuseAsync(context, refusal) : serve(context);

    /// <summary>Why the visitor may not do it. Null if he may.</summary>
    public string? FindRefusal(HttpContext context, string what, bool isForAdministrators)
    {
        var rules = context.GetEndpoint()?.Metadata;
        var isOpen = rules?.GetMetadata<IAllowAnonymous>() is not null;
        if (IsLeftToApplication(rules))
        {
            // ASP.NET Core has checked it, or would have thrown.
            return null;
        }

        if (gate is { Mode: AccessMode.Enforce } rights)
        {
            var caller = CallerOf(context);
            return isForAdministrators ? rights.RequireAdministrator(caller, what)?.Detail : RequireLogin(caller, what);
        }

        return isOpen || IsLocal(context) ? null
            : $"only this machine may {what}, by the name localhost or the address 127.0.0.1. The silo's configuration can allow more";
    }

    /// <summary>Why the visitor may not read keys and values. Null if he may, as far as his rights go.</summary>
    public string? FindDataRefusal(HttpContext context)
    {
        const string what = "read keys and values";
        if (IsOfOtherPage(context.Request.Headers))
        {
            return $"the page of another website may not {what}";
        }

        if (gate is { Mode: AccessMode.Enforce })
        {
            return RequireLogin(CallerOf(context), what);
        }

        // Even a visitor who looks local may come through a proxy, or lack the certificate that the gateway would demand.
        return context.GetEndpoint()?.Metadata.GetMetadata<ShownData>() is null
            ? "this console shows no keys and values. Enforce permissions (MultiDc:Access:Mode), or show them to all its visitors: with "
                + "Web:ShowData, or in an application with ShowMultiDcData()"
            : FindRefusal(context, what, isForAdministrators: false);
    }

    /// <summary>True if a visitor who may see the page may also see how the system is. Asking is no refusal for the audit log.</summary>
    public bool MaySeeSystem(HttpContext context) =>
        gate is not { Mode: AccessMode.Enforce } || IsLeftToApplication(context.GetEndpoint()?.Metadata)
        || gate.RightsOf(CallerOf(context), AccessRole.AllKeyspaces)?.Has(AccessRight.Admin) == true;

    /// <summary>Who the visitor is, by his certificate.</summary>
    public Caller CallerOf(HttpContext context) =>
        Identify(context) with { Address = ClientAddresses.Of(context.Connection.RemoteIpAddress) };

    /// <summary>True if the visitor is on this machine. False for requests of another website's page, and through a proxy.</summary>
    public static bool IsLocal(HttpContext context) =>
        context.Connection is { RemoteIpAddress: { } from, LocalIpAddress: { } to }
        && IPAddress.IsLoopback(from) && IPAddress.IsLoopback(to)
        && IsNameOfThisMachine(context.Request.Host.Host) && !HeadersOfProxies.Any(context.Request.Headers.ContainsKey)
        && !IsOfOtherPage(context.Request.Headers);

    private static bool IsLeftToApplication(EndpointMetadataCollection? rules) =>
        rules?.GetMetadata<IAllowAnonymous>() is null && rules?.GetMetadata<IAuthorizeData>() is not null;

    private static string? RequireLogin(Caller caller, string what) => caller.Holder is not null ? null
        : caller.Problem is { } problem ? $"log in again to {what}: {problem}"
        : $"log in to {what}. That takes a certificate with the name of a user";

    // Browsers say whether another page asks. Following a link from it is fine.
    private static bool IsOfOtherPage(IHeaderDictionary headers) =>
        headers["Sec-Fetch-Site"] is [("cross-site" or "same-site")] && headers["Sec-Fetch-Mode"] is not ["navigate"];

    // This prevents DNS rebinding: the name of another website can resolve to 127.0.0.1.
    private static bool IsNameOfThisMachine(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));

    // The handshake has proved that he has the key.
    private Caller Identify(HttpContext context)
    {
        if (context.Connection.ClientCertificate is not { } certificate || authorities?.Get() is not { } trusted)
        {
            return Caller.Nobody;
        }

        var intermediates = context.Features.Get<PresentedAuthorities>()?.Certificates;
        if (CertificateCheck.Find(certificate, intermediates, trusted, CertificateUsage.Client, [], time.GetUtcNow()) is { } problem)
        {
            return new(null, "", $"the certificate {problem.Text}");
        }

        var (user, nameless) = CertificateLogin.NameOf(certificate);
        return nameless is null ? new(TicketHolder.User, user) : new(null, "", nameless);
    }

    private static Task RefuseAsync(HttpContext context, string refusal)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return PlainText.WriteAsync(context, refusal);
    }
}
