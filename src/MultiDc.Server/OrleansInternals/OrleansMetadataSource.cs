using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.OrleansInternals;

/// <summary>Fills the gaps in Orleans' cache of silo metadata.</summary>
internal interface IMetadataSource
{
    bool IsMissing(SiloAddress silo);

    /// <summary>Asks a silo for its metadata, and adds it to the cache.</summary>
    Task FetchAsync(SiloAddress silo);
}

/// <summary>Uses Orleans' internal metadata client, because silos of all releases answer it. Orleans evicts dead silos itself.</summary>
internal sealed class OrleansMetadataSource(ISiloMetadataCache cache, IServiceProvider services) : IMetadataSource
{
    public static readonly NamedPackage Package = new("Orleans.Runtime")
    {
        Warning = "If this silo's clock is ahead, the datacenters of other silos may stay unknown.",
    };

    private static readonly NamedType Client = Package.Declare("Orleans.Runtime.MembershipService.SiloMetadata.ISiloMetadataClient");
    private static readonly NamedMember GetMetadata = Client.Method("GetSiloMetadata", typeof(SiloAddress), typeof(CancellationToken));
    private static readonly NamedType Cache = Package.Declare("Orleans.Runtime.MembershipService.SiloMetadata.SiloMetadataCache");
    private static readonly NamedMember SetMetadata = Cache.Method("SetMetadata", typeof(SiloAddress), typeof(SiloMetadata));

    public bool IsMissing(SiloAddress silo) => ReferenceEquals(cache.GetSiloMetadata(silo), SiloMetadata.Empty);

    public async Task FetchAsync(SiloAddress silo)
    {
        var request = (Task<SiloMetadata>)GetMetadata.Invoke(services.GetRequiredService(Client.Type), silo, CancellationToken.None)!;
        SetMetadata.Invoke(services.GetRequiredService(Cache.Type), silo, await request);
    }
}
