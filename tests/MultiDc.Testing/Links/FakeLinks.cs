using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Testing.Links;

/// <summary>Links to datacenters, as a test describes them. <c>datacenters</c> includes the local one.</summary>
public sealed class FakeLinks(DatacenterId local, params IReadOnlyList<DatacenterId> datacenters) : IDatacenterLinks
{
    public event Action? DatacentersChanged;

    public DatacenterId Local { get; set; } = local;

    public IReadOnlyList<DatacenterId> Datacenters { get; set; } = datacenters;

    /// <summary>All datacenters, unless the test names some.</summary>
    public IReadOnlyList<DatacenterId> FoundingDatacenters { get => field ?? Datacenters; set; }

    public ImmutableArray<DatacenterId> Witnesses { get; set; } = [];

    /// <summary>Called for each request of a link. By default there is none.</summary>
    public Func<DatacenterId, IDatacenterLink?> LinkTo { get; set; } = static _ => null;

    /// <summary>How many handlers <see cref="DatacentersChanged"/> has.</summary>
    public int Subscribers => DatacentersChanged?.GetInvocationList().Length ?? 0;

    public void NotifyChanged() => DatacentersChanged?.Invoke();

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link) =>
        (link = LinkTo(datacenter)) is not null;
}

/// <summary>One link. <c>grainOf</c> gets a grain's interface and key, and returns null if the link was never up.</summary>
public sealed class FakeLink(DatacenterId datacenter, Func<Type, string, object?>? grainOf = null) : IDatacenterLink
{
    public DatacenterId Datacenter => datacenter;

    public bool IsUp { get; set; } = true;

    public TimeSpan? RoundTripTime { get; set; }

    internal SystemDescription? System { get; set; }

    SystemDescription? IDatacenterLink.System => System;

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = (TGrain?)(grainOf ?? throw new NotSupportedException("this link has no grains"))(typeof(TGrain), key);
        return grain is not null;
    }
}
