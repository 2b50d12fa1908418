using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Identity;

/// <summary>The connections to all datacenters. Every call through them carries the caller's ticket.</summary>
/// <param name="inner">The connections. This class does not dispose of them.</param>
/// <param name="tickets">The tickets.</param>
internal sealed class TicketedLinks(IDatacenterLinks inner, ITicketSource tickets) : IDatacenterLinks
{
    private readonly ConcurrentDictionary<DatacenterId, TicketedLink> links = new();

    public event Action DatacentersChanged
    {
        add => inner.DatacentersChanged += value;
        remove => inner.DatacentersChanged -= value;
    }

    public IDatacenterLinks Inner => inner;

    public ITicketSource Tickets => tickets;

    public DatacenterId Local => inner.Local;

    public IReadOnlyList<DatacenterId> Datacenters => inner.Datacenters;

    public IReadOnlyList<DatacenterId> FoundingDatacenters => inner.FoundingDatacenters;

    public ImmutableArray<DatacenterId> Witnesses => inner.Witnesses;

    public IReadOnlyList<DatacenterId> FullDatacenters => inner.FullDatacenters;

    public IReadOnlyList<ReplicaPlace> RingPlaces => inner.RingPlaces;

    public ConnectionSecurity? Security => inner.Security;

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = null;
        if (!inner.TryGetLink(datacenter, out var found))
        {
            return false;
        }

        // A datacenter that was removed and added again has another link.
        if (!links.TryGetValue(datacenter, out var known) || known.Inner != found)
        {
            links[datacenter] = known = new(found, tickets);
        }

        link = known;
        return true;
    }
}

/// <summary>The connection to one datacenter. Every call through it carries the caller's ticket.</summary>
internal sealed class TicketedLink(IDatacenterLink inner, ITicketSource tickets) : IDatacenterLink
{
    public event Action Severed
    {
        add => inner.Severed += value;
        remove => inner.Severed -= value;
    }

    public IDatacenterLink Inner => inner;

    public DatacenterId Datacenter => inner.Datacenter;

    public bool IsUp => inner.IsUp;

    public TimeSpan? RoundTripTime => inner.RoundTripTime;

    public TimeSpan? Distance => inner.Distance;

    public IDatacenterLink Direct => inner.Direct;

    public bool IsRelayed => inner.IsRelayed;

    public SystemDescription? System => inner.System;

    public IReadOnlyList<string> Gateways => inner.Gateways;

    public string? Trouble => inner.Trouble;

    public string? Refusal => inner.Refusal;

    public CancellationToken Lost => inner.Lost;

    public void NoteUnanswered() => inner.NoteUnanswered();

    public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
        where TGrain : class, IGrainWithStringKey
    {
        if (!inner.TryGetGrain(key, out grain))
        {
            return false;
        }

        grain = grain switch
        {
            _ when typeof(TGrain) == typeof(IReplicaGrain) => new TicketedReplica((IReplicaGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IBundleGrain) => new TicketedBundles((IBundleGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IRingGrain) => new TicketedRing((IRingGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IOperatorGrain) => new TicketedOperator((IOperatorGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IUsageGrain) => new TicketedUsage((IUsageGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IAccessGrain) => new TicketedAccess((IAccessGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IKeyspaceResetGrain) => new TicketedReset((IKeyspaceResetGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(ISplitGrain) => new TicketedSplit((ISplitGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(ITokenGrain) => new TicketedTokens((ITokenGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IRegisterGrain) => new TicketedRegisters((IRegisterGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IRebuildGrain) => new TicketedRebuild((IRebuildGrain)grain, tickets) as TGrain,
            _ when typeof(TGrain) == typeof(IBackupIdentityGrain) =>
                new TicketedBackupIdentity((IBackupIdentityGrain)grain, tickets) as TGrain,
            _ => grain,
        };
        return grain is not null;
    }
}
