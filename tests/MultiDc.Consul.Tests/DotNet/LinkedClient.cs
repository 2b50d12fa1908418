using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using MultiDc.Routing.Links;

namespace MultiDc.Consul.Tests.DotNet;

/// <summary>A client in memory that names a gateway. It never connects to it.</summary>
public class LinkedClient : DispatchProxy
{
    private IMultiDcClient? inner;
    private Link? link;

    public static IMultiDcClient Of(IMultiDcClient inner, string gateway)
    {
        var client = Create<IMultiDcClient, LinkedClient>();
        (((LinkedClient)client).inner, ((LinkedClient)client).link) = (inner, new([gateway]));
        return client;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Name == "get_Links" ? link : targetMethod.Invoke(inner, args);

    private sealed record Link(IReadOnlyList<string> Gateways) : IDatacenterLinks, IDatacenterLink
    {
        public DatacenterId Local => new("dc1");

        public DatacenterId Datacenter => Local;

        public IReadOnlyList<DatacenterId> Datacenters => [Local];

        public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link) => (link = this) is not null;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey => (grain = null) is not null;
    }
}
