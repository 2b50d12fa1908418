using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MultiDc.Grains;

namespace MultiDc.Routing.Tls;

/// <summary>A feature of a connection: the valid certificate whose key the other end has proved in a <see cref="Handshake"/>.</summary>
/// <param name="Hash">Identifies the certificate.</param>
/// <param name="Subject">Its subject, which names the user.</param>
/// <param name="Proof">What a silo needs to tell the user's permissions.</param>
internal sealed record PeerCertificate(string Hash, string Subject, VisitorProof Proof)
{
    public static PeerCertificate Of(X509Certificate2 certificate, X509Chain? chain) => new(
        certificate.GetCertHashString(HashAlgorithmName.SHA256),
        certificate.Subject,
        new(default, certificate.RawData)
        {
            Authorities = chain?.ChainElements.Skip(1).Select(static one => one.Certificate.RawData).ToArray(),
        });
}
