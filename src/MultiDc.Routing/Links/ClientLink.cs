using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;

namespace MultiDc.Routing.Links;

/// <summary>
/// A client's connection to a datacenter. It uses the client's own connection while that is up. Otherwise another datacenter forwards the
/// calls to replicas. So clients behind a firewall, or in a container network, need only the gateways of one datacenter.
/// </summary>
/// <param name="datacenter">The datacenter.</param>
/// <param name="own">The client's own connection. Null if it knows no gateway there.</param>
/// <param name="findRelay">Finds a datacenter that forwards calls to this one. Null if there is none now.</param>
internal sealed class ClientLink(DatacenterId datacenter, IDatacenterLink? own, Func<DatacenterId, IDatacenterLink?> findRelay)
    : IDatacenterLink
{
    public event Action Severed
    {
        add => own?.Severed += value;
        remove => own?.Severed -= value;
    }

    public DatacenterId Datacenter => datacenter;

    public bool IsUp => IsOwnUp || Relay is not null;

    public TimeSpan? RoundTripTime => Way?.RoundTripTime;

    public TimeSpan? Distance => own?.Distance;

    public bool IsRelayed => own is not { IsUp: true } && Relay is not null;

    public CancellationToken Lost => Way?.Lost ?? CancellationToken.None;

    public SystemDescription? System => own?.System;

    public IReadOnlyList<string> Gateways => own?.Gateways ?? [];

    public string? Trouble => own is null ? "it is down, or no other datacenter reaches it" : own.Trouble;

    public string? Refusal => own?.Refusal;

    private bool IsOwnUp => own is { IsUp: true };

    // If the datacenter itself has just failed, the relay either refuses at once, or the router finds the next leader while it waits.
    private IDatacenterLink? Relay => findRelay(datacenter);

    private IDatacenterLink? Way => own is { IsUp: true } ? own : Relay ?? own;

    public void NoteUnanswered() => Way?.NoteUnanswered();

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        grain = null;
        if (typeof(TGrain) == typeof(IReplicaGrain) && !IsOwnUp
            && Relay is { } relay && relay.TryGetGrain<IReplicaRelayGrain>(key, out var passingOn))
        {
            grain = (TGrain)passingOn;
            return true;
        }

        // Relays take no bundles.
        return own is not null && (typeof(TGrain) != typeof(IBundleGrain) || IsOwnUp) && own.TryGetGrain(key, out grain);
    }
}
