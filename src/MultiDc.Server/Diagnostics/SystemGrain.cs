using Microsoft.Extensions.Options;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Ring;
using MultiDc.Server.Serving;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Diagnostics;

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own, as with <see cref="PingGrain"/>.</remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class SystemGrain(
    IOptions<MultiDcOptions> options, IDatacenterLinks links, ISiloTopology topology, IBackupIdentityStore backupIdentity,
    SiloKeyCheck keys, HealthMonitor health, RingView ring) : Grain, ISystemGrain, IBackupIdentityGrain
{
    public Task<string?> ReadBackupIdentityAsync() => backupIdentity.ReadAsync();

    public Task<SystemDescription> DescribeAsync() => Task.FromResult(new SystemDescription(
        options.Value.ClusterId,
        [.. links.Datacenters],
        [.. links.Datacenters.Where(d => links.TryGetLink(d, out var link) && link.IsUp && !health.IsSilent(d) && !HasNoSilo(d))])
    {
        Protocol = SiloProtocol.Current,
        MinProtocol = SiloProtocol.Minimum,
        Identity = ring.Ring.Founding,
        TakesBundles = !options.Value.ShowCallsToFilters,
        AnswersProbes = true,
        PreferredLeaders = [.. options.Value.PreferredLeaderDatacenters.Select(static name => new DatacenterId(name))],
        Unsteady = [.. links.Datacenters.Where(health.IsUnsteady)],
        WithoutSilos = [.. links.Datacenters.Where(HasNoSilo)],
        RefusesForeignRestores = options.Value.RefuseForeignRestores,
        Open = DescribeInsecure(),
        WithOtherKey = keys.WithOtherKey,
        Starvation = CpuPressure.OfProcess.DescribeStarvation(),
        Silos = [.. topology.SilosOf(links.Local).Select(static silo => silo.Security).OfType<SiloSecurity>()],
    });

    private string? DescribeInsecure()
    {
        if (options.Value.Insecure)
        {
            return SecurityRules.DescribeInsecure(options.Value);
        }

        string[] others = [.. topology.SilosOf(links.Local).Where(static silo => silo.IsInsecure).Select(static silo => silo.Name)];
        return others.Length > 0 ? $"MultiDc:Insecure is true on {string.Join(", ", others)}" : null;
    }

    private bool HasNoSilo(DatacenterId datacenter) =>
        links.TryGetLink(datacenter, out var link) && link is SameClusterLink shared && !shared.MayHaveSilo();
}
