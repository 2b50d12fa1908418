using System.Security.Cryptography.X509Certificates;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;

namespace MultiDc.TestingHost.Cluster;

/// <summary>A CA for one cluster, and a temporary folder with the certificates of its silos and users.</summary>
internal sealed class ClusterCertificates : IDisposable
{
    // So long that no silo warns of the end.
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(365);

    private readonly string folder = Directory.CreateTempSubdirectory("multidc-test-").FullName;
    private readonly CertificateIssuer issuer = CertificateIssuer.CreateUnique("MultiDc test", DateTimeOffset.UtcNow, Lifetime);
    private readonly Dictionary<string, string> ofSilos;
    private readonly string caFile;

    public ClusterCertificates(IEnumerable<string> datacenters)
    {
        caFile = Write(issuer.Authority.ExportCertificatePem());
        ofSilos = datacenters.Distinct().ToDictionary(
            static name => name, name => Write(issuer.IssueForSilos(ServerNames.Default.Of(name), DateTimeOffset.UtcNow, Lifetime)));
        Administrator = Issue("test-administrator");
    }

    public TestUser Administrator { get; }

    public TestUser Issue(string user) => new(user, Write(issuer.IssueForClient(user, DateTimeOffset.UtcNow, Lifetime)), caFile);

    public void ConfigureSilo(MultiDcOptions options)
    {
        (options.Tls.CaFile, options.Tls.CertificateFile) = (caFile, ofSilos[options.Datacenter]);
        options.Access.Mode = AccessMode.Enforce;
        options.Access.Administrators.Add(Administrator.Name);

        // TestCluster calls it to deactivate and to migrate grains.
        options.Access.OrleansInterfaces.Add(typeof(Orleans.Core.Internal.IGrainManagementExtension).FullName!);
    }

    public void ConfigureClient(MultiDcClientOptions options) =>
        (options.Tls.CaFile, options.Tls.CertificateFile) = (caFile, Administrator.CertificateFile);

    public void Dispose()
    {
        issuer.Authority.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    private string Write(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return Write(CertificateIssuer.PemOf(certificate));
        }
    }

    // The names of users need not be valid names of files.
    private string Write(string pem)
    {
        var path = Path.Combine(folder, $"{Guid.NewGuid():N}.pem");
        File.WriteAllText(path, pem);
        if (!OperatingSystem.IsWindows())
        {
            // The folder is private already, but a silo looks only at the file.
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return path;
    }
}
