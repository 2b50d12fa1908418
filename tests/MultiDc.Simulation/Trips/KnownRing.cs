using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Simulation.Trips;

/// <summary>Gives a client the ring of its datacenter's silo. The simulated silos have no ring grain.</summary>
internal sealed class KnownRing(Availability.Silo silo) : IDatacenterLinks, IDatacenterLink
{
    public DatacenterId Datacenter => silo.Datacenter;

    public DatacenterId Local => Datacenter;

    public IReadOnlyList<DatacenterId> Datacenters => [Datacenter];

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = this;
        return true;
    }

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = DispatchProxy.Create<TGrain, RingGrain>();
        ((RingGrain)(object)grain).Ring = silo.View.Ring;
        return true;
    }

    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
    internal class RingGrain : DispatchProxy
    {
        public RingSnapshot? Ring { get; set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(IRingGrain.GetSnapshotAsync)
                ? Task.FromResult(Ring)
                : throw new NotSupportedException($"a client is not expected to call {targetMethod}");
    }
}
