using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Metadata;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What the product asks of Orleans in one silo.</summary>
internal sealed class ModelRuntime(GrainWorld world, ModelSilo silo)
    : IClusterDelivery, IGlobalGrainRules, ILocalSiloDetails, ISiloStatusOracle, IClusterManifestProvider
{
    private static readonly TimeSpan OneWayPatience = TimeSpan.FromHours(2);

    private static readonly GrainProperties Global =
        new(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal, StringComparer.Ordinal).Add("multidc.global", "1"));

    private static readonly GrainManifest Manifest = new(
        GrainWorld.Types.ToImmutableDictionary(GrainType.Create, static _ => Global),
        ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);

    private static readonly GrainManifest ManifestWithCopies =
        new(Manifest.Grains.SetItem(GrainType.Create(RolloutRun.Type), new(Global.Properties.Clear())), Manifest.Interfaces);

    public string Name => $"{silo}";

    public string SiloName => Name;

    public string DnsHostName => Name;

    public string ClusterId => silo.Cluster.Name;

    public SiloAddress SiloAddress => silo.Address;

    public SiloAddress GatewayAddress => silo.Address;

    // An evicted silo runs only until it learns of that.
    public SiloStatus CurrentStatus => silo.Status == SiloStatus.Dead ? SiloStatus.Active : silo.Status;

    public GrainManifest LocalGrainManifest => silo.HasCopies ? ManifestWithCopies : Manifest;

    public ClusterManifest Current { get; } = new(default, ImmutableDictionary<SiloAddress, GrainManifest>.Empty);

    public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

    public VersionNeed? NeedOf(RelayedCall call) =>
        call.Version == 0 ? null : new(ModelGrain.Interface, call.Version, current => current >= call.Version);

    public async Task<Attempt> DeliverAsync(RelayedCall call, bool isPlain = false)
    {
        var request = (ModelRequest)call.Request;
        if (!GrainWorld.Grains.Contains(call.Target))
        {
            world.Report("OnlyGlobalTargets", $"the relay of {silo} has delivered {request}");
        }

        var response = await silo.Cluster.SendAsync(silo, request, call.Version, request.IsOneWay ? OneWayPatience : call.Remaining);
        return response.Exception switch
        {
            NotOwnerException refusal when refusal.Grain == call.Target => Attempt.Refused(refusal.Reason),
            UnplacedException unplaced when !isPlain && unplaced.Request == request => Attempt.Refused(unplaced.Message),
            _ => new(response),
        };
    }

    public SiloClasses DescribeClasses()
    {
        string[] copied = silo.HasCopies ? [RolloutRun.Type] : [];
        var versions = new Dictionary<string, ushort> { [ModelGrain.Interface] = silo.Version };
        return new([.. GrainWorld.Types.Except(copied)], copied, [], versions);
    }

    public string[] FindTransactionalTypes() => [];

    public string? FindObjection(ApplicationView view) =>
        view.Settings.IsTurningOn && silo.Cluster.Members.Any(member => !view.Addresses.Contains(member.Address.ToParsableString()))
            ? "a member has no lease"
            : null;

    public SiloAddress[] GetActiveSilos() => throw new NotSupportedException();

    public SiloStatus GetApproximateSiloStatus(SiloAddress siloAddress) => throw new NotSupportedException();

    public Dictionary<SiloAddress, SiloStatus> GetApproximateSiloStatuses(bool onlyActive) => throw new NotSupportedException();

    public bool TryGetSiloName(SiloAddress siloAddress, [NotNullWhen(true)] out string? siloName) => throw new NotSupportedException();

    public bool IsFunctionalDirectory(SiloAddress siloAddress) => throw new NotSupportedException();

    public bool IsDeadSilo(SiloAddress silo) => throw new NotSupportedException();

    public bool SubscribeToSiloStatusEvents(ISiloStatusListener observer) => throw new NotSupportedException();

    public bool UnSubscribeFromSiloStatusEvents(ISiloStatusListener observer) => throw new NotSupportedException();
}
