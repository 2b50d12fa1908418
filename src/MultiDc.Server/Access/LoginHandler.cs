using System.Security.Cryptography.X509Certificates;
using MultiDc.Grains;
using MultiDc.Routing.Certificates;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Access;

/// <summary>Logs users in by their certificates, if the silo has a key and trusts an authority.</summary>
/// <param name="login">Checks certificates.</param>
/// <param name="tickets">Issues tickets.</param>
/// <param name="authorities">The authorities that the silo trusts.</param>
/// <param name="keeper">Knows whether rights are checked.</param>
/// <param name="silos">Knows whether there is a key.</param>
/// <param name="audit">Notes each login.</param>
/// <param name="addresses">Knows where clients are.</param>
internal sealed class LoginHandler(
    CertificateLogin login, TicketIssuer tickets, TrustedAuthorities authorities, AccessKeeper keeper, SiloAuthenticator silos,
    AuditLog audit, ClientAddresses addresses)
{
    public LoginChallenge Begin() => new(
        authorities.Get() is null || !silos.HasKey ? default(ReadOnlyMemory<byte>) : login.CreateNonce(), keeper.Mode);

    public LoginReply End(LoginRequest request)
    {
        var (user, problem) = !silos.HasKey ? ("", "the silos have no MultiDc:SiloKey, so nobody can log in")
            : authorities.Get() is not { } trusted ? ("", "the silo has no MultiDc:Tls, so nobody can log in")
            : login.Check(request.Nonce.Span, request.Certificates, request.Signature.Span, trusted);
        var address = addresses.Find(ClientAddresses.CurrentSource);
        if (problem is not null)
        {
            audit.RefusedLogin(address, problem);
            return new(new(RejectionReason.LoginRequired, problem), "", default, default);
        }

        using var certificate = X509CertificateLoader.LoadCertificate(request.Certificates[0].Span);
        var origin = new LoginOrigin(address, CertificateBans.SerialNumberOf(certificate));
        audit.LoggedIn(user, origin);
        return new(null, user, tickets.Issue(TicketHolder.User, user, origin), Ticket.Lifetime);
    }
}

/// <summary>The authorities that this silo trusts.</summary>
/// <param name="Get">Returns them as they are now. Null if there are none, so that nobody can log in.</param>
internal sealed record TrustedAuthorities(Func<Authorities?> Get);
