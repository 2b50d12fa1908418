using System.Diagnostics.CodeAnalysis;
using MultiDc.Routing.Links;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>One connection to one silo of another datacenter.</summary>
internal sealed class Lane(DatacenterId datacenter, TimeProvider time) : IDatacenterLink
{
    /// <summary>A silo may answer pings, but take no parcels. Then its frames go through the datacenter's gateway for this time.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(5);

    private volatile GatewayClient? client;
    private long restsUntil;

    /// <summary>Null until the lane is opened.</summary>
    public GatewayClient? Client
    {
        get => client;
        set => client = value;
    }

    public DatacenterId Datacenter => datacenter;

    public bool IsUp => client is { IsUp: true, System: not null } && time.GetTimestamp() >= Volatile.Read(ref restsUntil);

    public TimeSpan? Distance => client?.Distance;

    public CancellationToken Lost => client?.Lost ?? CancellationToken.None;

    public void NoteUnanswered() =>
        Volatile.Write(ref restsUntil, time.GetTimestamp() + (long)(Rest.TotalSeconds * time.TimestampFrequency));

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = client?.Grains?.Find<TGrain>(key);
        return grain is not null;
    }
}
