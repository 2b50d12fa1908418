using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Identity;
using MultiDc.Server.Access;

namespace MultiDc.Server.Tests.Access;

/// <summary>Who may log in, and under which name.</summary>
public sealed class CertificateLoginTests : IDisposable
{
    private const string Key = "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk";
    private readonly FakeTimeProvider time = new(TestAuthority.From.AddDays(100));
    private readonly TestAuthority authority = new("ours");

    public void Dispose() => authority.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_user_is_the_common_name_of_his_certificate(bool isRsa)
    {
        using var certificate = authority.Issue("CN=shop, O=Example", isRsa: isRsa);
        Assert.Equal(("shop", null), LogIn(certificate));
    }

    [Theory]
    [InlineData("east.dc.multidc", "east.dc.multidc")]
    [InlineData("*.dc.multidc", "")]
    [InlineData("admin", "")]
    public void Only_the_certificate_of_a_silo_needs_no_subject(string dnsName, string user)
    {
        using var certificate = authority.Issue("", dnsName: dnsName);
        Assert.Equal(user, LogIn(certificate).User);
    }

    [Fact]
    public void A_certificate_of_an_intermediate_authority_brings_that_one_along()
    {
        using var intermediate = new TestAuthority("between", authority);
        using var certificate = intermediate.Issue("CN=shop");
        Assert.Equal(("shop", null), LogIn(certificate, and: intermediate.Certificate));
        AssertRefused("not one of the CAs", LogIn(certificate));
    }

    [Fact]
    public void Another_authority_is_refused_even_if_it_has_the_same_name()
    {
        using var other = new TestAuthority("ours");
        using var certificate = other.Issue("CN=shop");
        AssertRefused("not one of the CAs", LogIn(certificate));
        AssertRefused("not one of the CAs", LogIn(certificate, and: other.Certificate));
    }

    [Fact]
    public void The_certificate_must_be_for_clients()
    {
        using var certificate = authority.Issue("CN=shop", TestAuthority.ForServers);
        AssertRefused("not for clients", LogIn(certificate));
    }

    [Fact]
    public void Its_dates_count_by_the_clock_of_the_silo()
    {
        using var expired = authority.Issue("CN=shop", until: time.GetUtcNow().AddSeconds(-1));
        AssertRefused("expired", LogIn(expired));
        using var early = authority.Issue("CN=shop", from: time.GetUtcNow().AddSeconds(10));
        AssertRefused("not valid yet", LogIn(early));
        time.Advance(TimeSpan.FromSeconds(11));
        Assert.Null(LogIn(early).Problem);
    }

    [Theory]
    [InlineData("O=Example")]
    [InlineData("CN=a, CN=b")]
    [InlineData("CN=*")]
    public void A_certificate_without_one_name_is_refused(string subject)
    {
        using var certificate = authority.Issue(subject);
        Assert.NotNull(LogIn(certificate).Problem);
    }

    [Fact]
    public void The_signature_must_be_made_with_the_certificates_key_and_for_this_nonce()
    {
        using var certificate = authority.Issue("CN=shop");
        using var thief = authority.Issue("CN=thief");
        var login = Login();
        var nonce = login.CreateNonce();
        AssertRefused("signature", Check(login, nonce, certificate, LoginSignature.Create(thief, nonce)));
        AssertRefused("signature", Check(login, nonce, certificate, LoginSignature.Create(certificate, login.CreateNonce())));
        AssertRefused("signature", Check(login, nonce, certificate, []));
        Assert.Null(Check(login, nonce, certificate, LoginSignature.Create(certificate, nonce)).Problem);
    }

    [Fact]
    public void The_nonce_must_be_the_systems_own_and_new()
    {
        using var certificate = authority.Issue("CN=shop");
        var login = Login();
        var foreign = new CertificateLogin("other", Key, time).CreateNonce();
        AssertRefused("nonce", Check(login, foreign, certificate, LoginSignature.Create(certificate, foreign)));
        var nonce = login.CreateNonce();
        var signature = LoginSignature.Create(certificate, nonce);

        // Another silo's clock may be five minutes behind or ahead.
        time.Advance(TimeSpan.FromMinutes(5));
        Assert.Null(Check(Login(), nonce, certificate, signature).Problem);
        time.Advance(TimeSpan.FromMinutes(2));
        AssertRefused("too old", Check(Login(), nonce, certificate, signature));
    }

    [Fact]
    public void What_is_no_certificate_is_refused()
    {
        var login = Login();
        var nonce = login.CreateNonce();
        ImmutableArray<ReadOnlyMemory<byte>>[] several =
            [default, [], [new byte[10]], [new byte[20_000]], [.. Enumerable.Repeat(new ReadOnlyMemory<byte>(new byte[1]), 9)]];
        foreach (var certificates in several)
        {
            Assert.NotNull(login.Check(nonce, certificates, [1, 2], authority.Trusted).Problem);
        }
    }

    private static void AssertRefused(string reason, (string User, string? Problem) login)
    {
        Assert.Equal("", login.User);
        Assert.Contains(reason, login.Problem, StringComparison.Ordinal);
    }

    private CertificateLogin Login() => new("multidc", Key, time) { SiloNames = static () => ["east.dc.multidc"] };

    private (string User, string? Problem) LogIn(X509Certificate2 certificate, X509Certificate2? and = null)
    {
        var login = Login();
        var nonce = login.CreateNonce();
        return Check(login, nonce, certificate, LoginSignature.Create(certificate, nonce), and);
    }

    private (string User, string? Problem) Check(
        CertificateLogin login, byte[] nonce, X509Certificate2 certificate, byte[] signature, X509Certificate2? and = null) =>
        login.Check(nonce, and is null ? [certificate.RawData] : [certificate.RawData, and.RawData], signature, authority.Trusted);
}
