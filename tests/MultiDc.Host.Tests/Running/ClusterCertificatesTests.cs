using System.Runtime.Versioning;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.Host.Tests.Running;

public sealed class ClusterCertificatesTests
{
    [Fact]
    [UnsupportedOSPlatform("windows")]
    public void The_keys_of_a_test_cluster_are_private_so_that_no_silo_warns()
    {
        using var certificates = new ClusterCertificates(["dc1"]);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(certificates.Administrator.CertificateFile));
    }
}
