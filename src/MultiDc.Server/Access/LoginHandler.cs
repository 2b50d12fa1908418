using System.Security.Cryptography.X509Certificates;
using MultiDc.Grains;
using MultiDc.Routing.Certificates;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>Logs users in by their certificates, if the silo has a key and trusts an authority.</summary>
/// <param name="login">Checks certificates.</param>
/// <param name="tickets">Issues tickets.</param>
/// <param name="authorities">The authorities that the silo trusts.</param>
/// <param name="keeper">Knows whether rights are checked.</param>
/// <param name="silos">Knows whether there is a key.</param>
/// <param name="audit">Notes each login.</param>
/// <param name="addresses">Knows where clients are.</param>
/// <param name="view">Knows the releases of all silos.</param>
/// <param name="clock">The time of tickets.</param>
internal sealed class LoginHandler(
    CertificateLogin login, TicketIssuer tickets, TrustedAuthorities authorities, AccessKeeper keeper, SiloAuthenticator silos,
    AuditLog audit, ClientAddresses addresses, RingView view, LoginClock clock)
{
    // Silos of release 0.6.0 cannot read a ticket that names its CAs, and prove no session of a holder whom they do not know.
    private const int ProtocolWithAuthorities = 7;

    public LoginChallenge Begin() => new(
        authorities.Get() is null || !silos.HasKey ? default(ReadOnlyMemory<byte>) : login.CreateNonce(), keeper.Mode);

    public LoginReply End(LoginRequest request)
    {
        var (user, problem) = !silos.HasKey ? ("", "the silos have no MultiDc:SiloKey, so nobody can log in")
            : authorities.Get() is not { } trusted ? ("", "the silo has no MultiDc:Tls, so nobody can log in")
            : login.Check(request.Nonce.Span, request.Certificates, request.Signature.Span, trusted);
        var address = addresses.Find(ClientAddresses.CurrentSource);
        var certificate = problem is null ? FindOrigin(request) : null;
        if (certificate is null)
        {
            problem ??= "the certificate has just become invalid";
            audit.RefusedLogin(address, problem);
            return new(new(RejectionReason.LoginRequired, problem), "", default, default);
        }

        var members = view.Ring.Members;
        var hasOldSilo = !members.All(static silo => silo.Protocol >= ProtocolWithAuthorities);
        var namesAuthorities = members.Any() && !hasOldSilo;
        var origin = new LoginOrigin(
            address, certificate.SerialNumber, namesAuthorities ? new(certificate.IssuerKey, certificate.RootKey) : null);
        audit.LoggedIn(user, origin);
        var left = certificate.End - clock.GetUtcNow();
        using var own = X509CertificateLoader.LoadCertificate(request.Certificates[0].Span);
        var holder = !hasOldSilo && login.IsOfSilo(own) ? TicketHolder.SiloCertificate : TicketHolder.User;
        var ticket = tickets.Issue(holder, user, origin, certificate.End);
        return new(null, user, ticket, left < Ticket.Lifetime ? left : Ticket.Lifetime);
    }

    private CertificateOrigin? FindOrigin(LoginRequest request) =>
        authorities.Get() is { } trusted ? login.FindOrigin(request.Certificates, trusted) : null;
}

/// <summary>The authorities that this silo trusts.</summary>
/// <param name="Get">Returns them as they are now. Null if there are none, so that nobody can log in.</param>
internal sealed record TrustedAuthorities(Func<Authorities?> Get);
