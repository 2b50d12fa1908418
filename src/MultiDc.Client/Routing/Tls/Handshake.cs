using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Certificates;
using Orleans.Connections.Security;

namespace MultiDc.Routing.Tls;

/// <summary>
/// The TLS handshake of one connection. Whatever certificate the other end has, the handshake goes on to its end, so that each end can tell
/// the other why it refuses it. <see cref="Problem"/> says whether the connection may be used. Until the certificate was found to be good,
/// it may not.
/// </summary>
/// <param name="certificates">What this end presents, and whom it trusts.</param>
/// <param name="other">Whether the other end was called or has called.</param>
/// <param name="demand">What its certificate must be good for.</param>
/// <param name="now">The time.</param>
internal sealed class Handshake(CertificateSet certificates, CertificateUsage other, CertificateDemand demand, DateTimeOffset now)
    : IServiceProvider, ILoggerFactory, ILogger
{
    private static readonly CertificateProblem None = new(CertificateFault.Missing, "is missing");

    private PeerCertificate? peer;

    /// <summary>Why the other end must be refused. Null if its certificate is good.</summary>
    public CertificateProblem? Problem { get; private set; } = None;

    /// <summary>Whose certificate the other end has, for a log: a space and the name. Empty if it has none.</summary>
    public string Subject { get; private set; } = "";

    /// <summary>Where its certificate comes from. Never null if there is no <see cref="Problem"/>.</summary>
    public CertificateOrigin? Origin { get; private set; }

    /// <summary>True if both ends have encrypted the connection.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Why they have not, as .NET reports it.</summary>
    public Exception? Failure { get; private set; }

    // An application's silo serves with the certificate of its user, which need not be for servers.
    private CertificateUsage Usage => demand.Usages.Contains(other) ? other : demand.Usages[0];

    /// <summary>Encrypts a connection, and runs the rest of it.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="next">Runs after the handshake. It must look at <see cref="Problem"/> first.</param>
    public Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var options = new TlsOptions
        {
            LocalCertificate = certificates.Own,

            // Without a selector, Orleans refuses to serve with a certificate that is only for clients.
            LocalServerCertificateSelector = (_, _) => certificates.Own,
            HandshakeTimeout = FirstBytes.Patience,
            RemoteCertificateMode = RemoteCertificateMode.AllowCertificate,
            RemoteCertificateValidation = Check,
            OnAuthenticateAsServer = (_, each) => Configure((SslServerAuthenticationOptions)each.SslServerAuthenticationOptions),
            OnAuthenticateAsClient = (_, each) => Configure((SslClientAuthenticationOptions)each.SslClientAuthenticationOptions),
        };

        // A pipeline for this connection alone: the next one may have other certificates.
        var pipeline = new ConnectionBuilder(this);
        if (other == CertificateUsage.Client)
        {
            pipeline.UseServerTls(options);
        }
        else
        {
            pipeline.UseClientTls(options);
        }

        pipeline.Run(encrypted =>
        {
            IsDone = true;
            encrypted.Features.Set(peer);
            return next(encrypted);
        });
        return pipeline.Build()(connection);
    }

    /// <summary>Encrypts a connection on this thread, as the caller. Unlike <see cref="RunAsync"/>, a bad certificate throws.</summary>
    public SslStream Dial(Stream plain)
    {
        var options = new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                certificate is X509Certificate2 shown && Check(shown, chain, errors) && Problem is null,
        };
        Configure(options);
        var encrypted = new SslStream(plain);
        try
        {
            encrypted.AuthenticateAsClient(options);
            return encrypted;
        }
        catch
        {
            encrypted.Dispose();
            throw;
        }
    }

    /// <summary>Encrypts a connection as the caller, without Orleans. Look at <see cref="Problem"/> before you use the result.</summary>
    public async Task<SslStream> DialAsync(Stream plain, CancellationToken cancellationToken)
    {
        var options = new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                certificate is X509Certificate2 shown && Check(shown, chain, errors),
        };
        Configure(options);
        var encrypted = new SslStream(plain);
        try
        {
            await encrypted.AuthenticateAsClientAsync(options, cancellationToken).ConfigureAwait(false);
            return encrypted;
        }
        catch
        {
            await encrypted.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    // Nobody returns to an earlier session: every connection is checked in full.
    private void Configure(SslServerAuthenticationOptions options)
    {
        (options.ServerCertificate, options.ServerCertificateSelectionCallback) = (null, null);
        options.ServerCertificateContext = certificates.Context;
        options.CertificateChainPolicy = certificates.Authorities.CreatePolicy(Usage, now);
        (options.AllowTlsResume, options.AllowRenegotiation) = (false, false);
    }

    private void Configure(SslClientAuthenticationOptions options)
    {
        options.ClientCertificates = null;
        options.ClientCertificateContext = certificates.Context;
        options.CertificateChainPolicy = certificates.Authorities.CreatePolicy(Usage, now);
        (options.AllowTlsResume, options.AllowRenegotiation) = (false, false);
        options.TargetHost = demand.Names.FirstOrDefault("multidc-application");
    }

    // The answer does not decide anything: see the summary of the class.
    private bool Check(X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        // .NET has already built the chain to a trusted CA, for this usage. If that has failed, it is built once more, to try
        // other CAs with the same name and to find out what is wrong.
        Subject = $" {ForeignText.Quoted(certificate.Subject)}";
        var faults = errors & ~SslPolicyErrors.RemoteCertificateNameMismatch;
        Origin = faults == SslPolicyErrors.None && chain is not null ? CertificateOrigin.Of(chain) : null;
        if (faults == SslPolicyErrors.RemoteCertificateChainErrors)
        {
            Origin = CertificateCheck.FindOrigin(certificate, chain?.ChainPolicy.ExtraStore ?? [], certificates.Authorities, Usage, now);
        }

        Problem = (Origin is not null ? certificates.Authorities.Bans.Find(Origin)
                : Find(Usage) ?? new(CertificateFault.Other, $"is refused by .NET: {faults}"))
            ?? CertificateCheck.FindInName(certificate, demand.Names)
            ?? demand.Usages.Where(usage => usage != Usage).Select(Find).FirstOrDefault(static problem => problem is not null);
        peer = Problem is null ? PeerCertificate.Of(certificate, chain) : null;
        return true;

        CertificateProblem? Find(CertificateUsage usage) =>
            CertificateCheck.Find(certificate, chain?.ChainPolicy.ExtraStore, certificates.Authorities, usage, [], now);
    }

    // Orleans' handshake finds its log here. Its exception is the only thing that tells why a handshake failed.
    object? IServiceProvider.GetService(Type serviceType) => serviceType == typeof(ILoggerFactory) ? this : null;

    ILogger ILoggerFactory.CreateLogger(string categoryName) => this;

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException("this log belongs to one connection");

    void IDisposable.Dispose()
    {
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Failure = exception ?? Failure;
}
