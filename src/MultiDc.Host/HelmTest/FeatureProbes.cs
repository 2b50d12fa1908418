using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;
using MultiDc.Host.Doctor;

namespace MultiDc.Host.HelmTest;

/// <summary>Uses each feature once, in the way that its clients do.</summary>
internal static class FeatureProbes
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    public static FeatureResult JudgeBackups(SystemFacts facts)
    {
        BackupStatus[] silos = [.. facts.Silos.Select(static silo => silo.Usage.Backups).OfType<BackupStatus>()];
        if (silos.FirstOrDefault(static silo => silo.IsWriter) is not { Keyspaces.Length: > 0 } writer)
        {
            var cause = facts.Silence ?? silos.Max(static silo => silo.Problem) ?? "Have the silos been replaced since you turned them on?";
            return new(false, $"no silo writes them. {cause}");
        }

        string[] late = [.. writer.Keyspaces.Where(static one => !one.HasPoint || one.Age > one.Limit).Select(static one => one.Keyspace)];
        if (late.Length > 0)
        {
            return new(false, $"there is no recent restore point of {string.Join(", ", late)}. {writer.Problem}".TrimEnd());
        }

        return new(true, $"every keyspace has a recent restore point in {writer.To}");
    }

    public static async Task<FeatureResult> AskConsulAsync(FeaturePort port, CancellationToken cancellationToken)
    {
        // The chart does not know the CA or the name that clients expect, and the request carries no credentials.
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = static (_, certificate, _, _) =>
            certificate is X509Certificate2 shown && shown.NotAfter.ToUniversalTime() > TimeProvider.System.GetUtcNow();
        return await GetAsync(handler, port, "v1/status/leader", null, cancellationToken).ConfigureAwait(false);
    }

    public static async Task<FeatureResult> ScrapeAsync(FeaturePort port, string folder, CancellationToken cancellationToken)
    {
        var (certificateFile, keyFile) = (Path.Combine(folder, "tls.crt"), Path.Combine(folder, "tls.key"));
        using var certificate = X509Certificate2.CreateFromPemFile(certificateFile, keyFile);
        var intermediates = new X509Certificate2Collection();
        intermediates.ImportFromPemFile(certificateFile);
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = trust;
        handler.SslOptions.ClientCertificateContext =
            SslStreamCertificateContext.Create(certificate, intermediates, offline: true);
        return await GetAsync(handler, port, "metrics", port.ServerName, cancellationToken).ConfigureAwait(false);
    }

    public static async Task<FeatureResult> AskDnsAsync(FeaturePort port, string domain, CancellationToken cancellationToken)
    {
        var addresses = await Dns.GetHostAddressesAsync(port.Host, cancellationToken).ConfigureAwait(false);
        using var client = new DnsClient(
            addresses, [new TcpClientTransport(port.Port)], disposeTransport: true, (int)Limit.TotalMilliseconds);
        var answer = await client.ResolveAsync(DomainName.Parse($"helm-test.service.{domain}"), token: cancellationToken)
            .ConfigureAwait(false) ?? throw new SocketException((int)SocketError.HostUnreachable, "the server did not answer");

        // The server says that a service does not exist only after it has read the list of services.
        return new(answer.ReturnCode is ReturnCode.NoError or ReturnCode.NxDomain, $"a lookup of a service returned {answer.ReturnCode}");
    }

    private static async Task<FeatureResult> GetAsync(
        HttpMessageHandler handler, FeaturePort port, string path, string? serverName, CancellationToken cancellationToken)
    {
        using var client = new HttpClient(handler, disposeHandler: false) { Timeout = Limit };
        client.DefaultRequestHeaders.Host = serverName;
        using var response = await client.GetAsync(new Uri($"https://{port}/{path}"), cancellationToken).ConfigureAwait(false);
        return new(response.IsSuccessStatusCode, $"GET /{path} returned {(int)response.StatusCode} {response.ReasonPhrase}");
    }
}
