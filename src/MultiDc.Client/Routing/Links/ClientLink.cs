using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>
/// A client's connection to a datacenter. It uses the client's own connection while that is up and steady. Otherwise another datacenter
/// forwards the calls to replicas. So clients behind a firewall, or in a container network, need only the gateways of one datacenter.
/// </summary>
/// <param name="datacenter">The datacenter.</param>
/// <param name="own">The client's own connection. Null if it knows no gateway there.</param>
/// <param name="findRelay">Finds a datacenter that forwards calls to this one. Null if there is none now.</param>
internal sealed class ClientLink(DatacenterId datacenter, IDatacenterLink? own, Func<DatacenterId, Relay?> findRelay) : IDatacenterLink
{
    public event Action Severed
    {
        add => own?.Severed += value;
        remove => own?.Severed -= value;
    }

    public DatacenterId Datacenter => datacenter;

    public bool IsUp => own is { IsUp: true } || FindDetour() is not null;

    public TimeSpan? RoundTripTime => Way?.RoundTripTime;

    public TimeSpan? Distance => own?.Distance;

    public IDatacenterLink Direct => own ?? this;

    public bool IsRelayed => FindDetour() is not null;

    public CancellationToken Lost => Way?.Lost ?? CancellationToken.None;

    public SystemDescription? System => own?.System;

    public IReadOnlyList<string> Gateways => own?.Gateways ?? [];

    public string? Trouble => own is null ? "it is down, or no other datacenter reaches it" : own.Trouble;

    public string? Refusal => own?.Refusal;

    private IDatacenterLink? Way => FindDetour() ?? own;

    public void NoteUnanswered() => Way?.NoteUnanswered();

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = null;
        var detour = FindDetour();
        if (typeof(TGrain) == typeof(IReplicaGrain) && detour is not null && detour.TryGetGrain<IReplicaRelayGrain>(key, out var passingOn))
        {
            grain = (TGrain)passingOn;
            return true;
        }

        // Relays take no bundles.
        if (own is null || (typeof(TGrain) == typeof(IBundleGrain) && (detour is not null || !own.IsUp)))
        {
            return false;
        }

        return own.TryGetGrain(key, out grain);
    }

    // If the datacenter itself has just failed, the relay either refuses at once, or the router finds the next leader while it waits.
    private IDatacenterLink? FindDetour()
    {
        var isUp = own is { IsUp: true };
        if (isUp && own!.IsSteady)
        {
            return null;
        }

        return findRelay(datacenter) is { } relay && (relay.IsSteady || !isUp) ? relay.Link : null;
    }
}
