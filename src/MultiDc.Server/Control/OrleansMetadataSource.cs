using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Control;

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
    public bool IsMissing(SiloAddress silo) => ReferenceEquals(cache.GetSiloMetadata(silo), SiloMetadata.Empty);

    public async Task FetchAsync(SiloAddress silo)
    {
        var ask = Bind<Func<SiloAddress, CancellationToken, Task<SiloMetadata>>>("ISiloMetadataClient", "GetSiloMetadata");
        var store = Bind<Action<SiloAddress, SiloMetadata>>("SiloMetadataCache", "SetMetadata");
        store(silo, await ask(silo, CancellationToken.None));
    }

    private TDelegate Bind<TDelegate>(string typeName, string methodName)
        where TDelegate : Delegate
    {
        var orleans = typeof(SiloMetadata).Assembly;
        var type = orleans.GetType($"{typeof(SiloMetadata).Namespace}.{typeName}");
        var method = type?.GetMethod(methodName, BindingFlags.Instance | BindingFlags.Public)
            ?? throw new NotSupportedException($"This version of Orleans has no {typeName}.{methodName}. MultiDc is tested with 10.4.");
        return method.CreateDelegate<TDelegate>(services.GetRequiredService(type));
    }
}
