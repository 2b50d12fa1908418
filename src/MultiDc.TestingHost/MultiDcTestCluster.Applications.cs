using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.TestingHost;

/// <summary>A user of a <see cref="MultiDcTestCluster"/>. His files are deleted with the cluster.</summary>
/// <param name="Name">His name.</param>
/// <param name="CertificateFile">The file with his certificate and its key.</param>
/// <param name="CaFile">The file with the cluster's CA.</param>
public sealed record TestUser(string Name, string CertificateFile, string CaFile);

/// <summary>Lets an application's own host connect.</summary>
public sealed partial class MultiDcTestCluster
{
    private readonly ConcurrentQueue<ApplicationSilo> applicationSilos = new();

    /// <summary>Starts an Orleans cluster with global grains in each datacenter, and waits until they know each other.</summary>
    /// <param name="name">The setting <c>MultiDc:Application</c>.</param>
    /// <param name="configureSilo">Called at each start of a silo, which has global grains and MultiDc's default storage already.</param>
    public async Task<TestApplication> StartApplicationAsync(string name, Action<ISiloBuilder>? configureSilo = null)
    {
        var application = new TestApplication(this, name, configureSilo, () => Observer);
        application.Silos.ToList().ForEach(applicationSilos.Enqueue);
        await Task.WhenAll(application.Silos.Select(static silo => silo.StartAsync()));
        await Task.WhenAll(application.Silos.Select(static silo => silo.WaitForLeaseAsync()));
        await Task.WhenAll(application.Silos.Select(static silo => silo.RefreshAsync()));
        return application;
    }

    /// <summary>
    /// The configuration section <c>MultiDc</c> for a host of your own, such as a web app. Its client has its own connections to the
    /// gateways of all datacenters. It notices kills and lost majorities, but is never cut off itself.
    /// </summary>
    /// <param name="datacenter">The datacenter that the host prefers.</param>
    /// <param name="user">Who it is, with <see cref="MultiDcTestClusterOptions.UseTls"/>. Null: an administrator.</param>
    public IConfiguration SettingsFor(string datacenter, TestUser? user = null)
    {
        var settings = new Dictionary<string, string?> { ["MultiDc:Datacenter"] = IdOf(datacenter).Value };
        foreach (var (i, name) in Options.Datacenters.Index())
        {
            var section = $"MultiDc:Datacenters:{i}";
            settings[$"{section}:Name"] = name;
            settings[$"{section}:OrleansClusterId"] = settings[$"{section}:OrleansServiceId"] = OrleansId;
            foreach (var (j, silo) in SilosOf(name).Index())
            {
                settings[$"{section}:Gateways:{j}"] = $"127.0.0.1:{silo.GatewayPort}";
            }
        }

        if ((user ?? Certificates?.Administrator) is { } identity)
        {
            settings["MultiDc:Tls:CaFile"] = identity.CaFile;
            settings["MultiDc:Tls:CertificateFile"] = identity.CertificateFile;
        }

        return new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
    }

    /// <summary>Gives a user a right, and waits until all silos that run know it. Call it again to give him another one.</summary>
    /// <param name="name">His name.</param>
    /// <param name="keyspace">The keyspace, or <c>*</c> for all.</param>
    /// <param name="prefix">The beginning of the keys. Empty: all keys.</param>
    /// <param name="right">What he may do with them.</param>
    /// <exception cref="InvalidOperationException">The cluster does not have <see cref="MultiDcTestClusterOptions.UseTls"/>.</exception>
    /// <exception cref="ArgumentException">There can be no such right.</exception>
    public async Task<TestUser> AddUserAsync(string name, string keyspace, string prefix, AccessRight right = AccessRight.Write)
    {
        var certificates = Certificates
            ?? throw new InvalidOperationException("Users log in by certificates. Start the cluster with UseTls = true");
        var role = new AccessRole(name, keyspace, prefix, right);
        var failure = await WaitAsync(
            $"user '{name}' is granted the permission",
            async () => Observer.Links is { } links && links.TryGetLink(links.Local, out var link)
                && link.TryGetGrain<IAccessGrain>(links.Local.Value, out var rights)
                    ? (await rights.GrantAsync(role)).Failure
                    : new Unknown("the client is not connected"),
            static outcome => outcome is null or Rejected { Reason: RejectionReason.InvalidArgument or RejectionReason.LimitReached },
            static outcome => $"{outcome}");
        if (failure is Rejected refusal)
        {
            throw new ArgumentException(refusal.Detail);
        }

        await WaitAsync(
            $"all silos know the permission of user '{name}'",
            () => Task.FromResult(Silos.Where(
                silo => silo.IsUp && !silo.Services.GetRequiredService<AccessKeeper>().Policy.RolesOf(name).Contains(role)).ToArray()),
            static unaware => unaware.Length == 0,
            static unaware => $"not {string.Join<TestSilo>(", ", unaware)}");
        return certificates.Issue(name);
    }

    /// <inheritdoc cref="TestStreams.WaitForDeliveryAsync"/>
    public Task WaitForStreamsAsync(bool ignoreAbsent = false, TimeSpan? timeout = null) =>
        TestStreams.WaitAsync(Silos.FirstOrDefault(static silo => silo.IsUp)?.Services, Observer, ignoreAbsent, timeout);

    private IEnumerable<ApplicationSilo> ApplicationSilosOf(string name) => applicationSilos.Where(silo => silo.Datacenter == name);
}
