using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Certificates;
using MultiDc.Web.Access;

namespace MultiDc.Host.Web;

/// <summary>HTTPS for the ports of <c>multidc run</c>. Visitors are asked for a certificate, and may come without one.</summary>
internal static class WebTls
{
    /// <summary>Turns HTTPS on, if there is a certificate.</summary>
    /// <param name="listen">The port.</param>
    /// <param name="files">The silo's certificate and CAs. Null: visitors are not asked for a certificate.</param>
    /// <param name="certificate">What the port shows in place of the silo's certificate, if it is set.</param>
    /// <param name="silo">The silo's services.</param>
    public static void AddTo(ListenOptions listen, CertificateFiles? files, PortCertificate certificate, IServiceProvider silo)
    {
        BrowserCertificate? own = certificate.IsSet
            ? new(certificate, silo.GetRequiredService<TimeProvider>(), silo.GetRequiredService<ILogger<BrowserCertificate>>()) : null;
        if (files is not null || own is not null)
        {
            listen.UseHttps(new TlsHandshakeCallbackOptions
            {
                OnConnection = handshake =>
                    ValueTask.FromResult(AnswerHandshake(files?.Current, own?.Current, handshake.Connection.Features)),
            });
        }

        if (files is not null)
        {
            var time = silo.GetRequiredService<TimeProvider>();
            listen.Use(next => async connection =>
            {
                using var use = WatchCertificate(connection, files, time.GetUtcNow());
                await next(connection).ConfigureAwait(false);
            });
        }
    }

    // A visitor whose certificate is already invalid keeps his connection, so that each request can tell him why it is refused.
    private static IDisposable? WatchCertificate(ConnectionContext connection, CertificateFiles files, DateTimeOffset now)
    {
        if (connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not { } certificate)
        {
            return null;
        }

        var trusted = files.Current.Authorities;
        var intermediates = connection.Features.Get<PresentedAuthorities>()?.Certificates ?? [];
        var origin = CertificateCheck.FindOrigin(certificate, intermediates, trusted, CertificateUsage.Client, now);
        return origin is null || trusted.FindProblem(origin, now) is not null
            ? null
            : files.InUse.Add(origin, withdrawn => connection.Abort(new($"its certificate {withdrawn.Text}")));
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage(
        "Security", "CA5359", Justification = "The certificates of visitors are checked where they matter, to tell what is wrong.")]
    internal static SslServerAuthenticationOptions AnswerHandshake(
        CertificateSet? silo, SslStreamCertificateContext? own, IFeatureCollection? connection = null) => new()
    {
        ServerCertificateContext = own ?? silo!.Context,
        ClientCertificateRequired = silo is not null,
        RemoteCertificateValidationCallback = (_, _, chain, _) =>
        {
            connection?.Set(PresentedAuthorities.Of(chain));
            return true;
        },

        // A visitor who resumes a session would not send his intermediate CAs again.
        AllowTlsResume = false,

        // Otherwise .NET would fetch what a stranger's certificate names, from any address.
        CertificateChainPolicy = silo?.Authorities.CreatePolicy(CertificateUsage.Client, DateTimeOffset.UtcNow),
        ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
    };
}

/// <summary>The files of a port's own certificate.</summary>
/// <param name="Section">The section of the configuration that names them.</param>
/// <param name="CertificateFile">Empty: the port has no certificate of its own.</param>
/// <param name="KeyFile">Empty: the key is with the certificate.</param>
internal sealed record PortCertificate(string Section, string CertificateFile, string KeyFile)
{
    public bool IsSet => CertificateFile.Length > 0;

    /// <exception cref="CertificateFileException">The files cannot be used. The message is for operators.</exception>
    public SslStreamCertificateContext Read()
    {
        var (path, keyPath) = (CertificateFile, KeyFile.Length > 0 ? KeyFile : CertificateFile);
        var (own, others) = PemFile.WithKey(path, PemFile.CertificatesOf(path, PemFile.Read(path)), keyPath, PemFile.Read(keyPath));
        return SslStreamCertificateContext.Create(own, others, offline: true);
    }

    /// <summary>Why the files cannot be used. Null if they can, or if there are none.</summary>
    public string? DescribeProblem()
    {
        if (!IsSet && KeyFile.Length > 0)
        {
            return $"{Section}:KeyFile has no effect without {Section}:CertificateFile: name the certificate that belongs to the key";
        }

        try
        {
            _ = IsSet ? Read() : null;
            return null;
        }
        catch (CertificateFileException exception)
        {
            return $"{Section}:CertificateFile: {exception.Message}";
        }
    }
}
