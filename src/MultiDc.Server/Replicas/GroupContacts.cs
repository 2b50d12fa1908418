using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>Makes what an opening of a replica needs to find the others of its group, and to speak to them.</summary>
internal sealed class GroupContacts(
    ReplicaRecords records, HomeClaims claims, IDatacenterLinks links, SiloAuthenticator authenticator, RingView view,
    RefusedSilos refused, ReplicaMetrics metrics, TimeProvider time)
{
    public GroupPlaces FindPlaces(ReplicaAddress replica, Opened opened, Func<KnownConfiguration> known) =>
        new(replica, opened, links, view, known);

    public GroupJoiner NewJoiner(
        ReplicaAddress replica, Opened opened, GroupPlaces places, Func<bool, Task<JoinReply>> askSelf, Action seated, ILogger logger) =>
        new(replica, opened, places, claims, records.StoreId, links, authenticator.Own, time, logger)
        {
            AskSelf = askSelf,
            Seated = seated,
        };

    public RejoinHandshake NewHandshake(
        ReplicaAddress replica, Opened opened, GroupPlaces places, Func<Task<NotHere?>> findSuccessor, ILogger logger) =>
        new(replica, opened, places, records, links, authenticator.Own, metrics, time, logger)
        {
            FindSuccessor = findSuccessor,
            MayPresentTo = refused.MayPresentToAsync,
        };
}
