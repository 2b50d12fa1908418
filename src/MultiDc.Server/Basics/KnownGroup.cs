using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>A replica's group, as the replica knows it when it is opened. Immutable and pure.</summary>
/// <param name="Self">The replica.</param>
/// <param name="HasSeat">True if callers of the replica's seat reach the replica.</param>
/// <param name="Configuration">The latest configuration that the replica knows. It may be joint, and may not contain the replica.</param>
/// <param name="Listed">
/// All places where the group may have replicas, according to the ring. If the ring is not known, the places of its founders.
/// </param>
/// <param name="Wanted">
/// The places where the group shall have replicas. While a keyspace gets other replicas, the ring lists more than that.
/// </param>
/// <param name="Members">Knows the places of the configuration's members.</param>
internal sealed record KnownGroup(
    GroupMember Self, bool HasSeat, GroupConfiguration Configuration, ImmutableArray<ReplicaPlace> Listed,
    ImmutableArray<ReplicaPlace> Wanted, GroupMembers Members)
{
    /// <summary>
    /// True while the keyspace gets other replicas. Then a replica that is alone in its group is not asked whether the others know it: they
    /// may not have joined yet, and need it for that.
    /// </summary>
    public bool IsChanging { get; init; }

    /// <summary>
    /// The seats of the other replicas. Until the group has given the replica the vote of its seat's earlier member, that is one of them.
    /// </summary>
    public IEnumerable<ReplicaPlace> Seats => Listed.Concat(MemberPlaces.Select(Basics.Seats.Seat)).Distinct().Where(IsOther);

    /// <summary>
    /// Everywhere to ask for the others: at their seats, and at the addresses of members that took a seat over. Such a member may not have
    /// its seat yet.
    /// </summary>
    public IEnumerable<ReplicaPlace> Others => Seats.Concat(MemberPlaces.Where(IsOther)).Distinct();

    /// <summary>True if another replica answers at this place.</summary>
    public bool IsOther(ReplicaPlace place) => place != Self.Replica.Place
        && (place != Self.Replica.Place.Seat() || !(HasSeat || (!Configuration.IsJoint && Configuration.IsVoter(Self.Id))));

    /// <summary>True if the member notices when its leader is gone. Learners do not, nor do those that have left the group.</summary>
    public bool NoticesLostLeader(ReplicaId member) => Configuration.Voters.IsEmpty || Configuration.IsVoter(member);

    /// <summary>
    /// The sets of replicas of which a majority must know the opening, see <see cref="PresentationAnswers"/>. If the replica has a vote, or
    /// takes it over from a lost store at its own place, it counts itself.
    /// </summary>
    public IReadOnlyList<Electorate> Electorates
    {
        get
        {
            Electorate[] halves = Configuration.IsJoint
                ? [OfVoters(Configuration.Voters), OfVoters(Configuration.OutgoingVoters)]
                : [OfVoters(Configuration.Voters)];
            return Configuration.Voters.IsEmpty ? [OfWanted(static reply => !reply.IsNewcomer)]
                : halves.All(static half => half.Others == 0) && !IsChanging ? [OfWanted(static _ => true)]
                : halves;
        }
    }

    private IEnumerable<ReplicaPlace> MemberPlaces => Configuration.Members.Select(Members.PlaceOf).OfType<ReplicaPlace>();

    private Electorate OfVoters(ImmutableArray<ReplicaId> voters)
    {
        var others = voters.Where(IsOther).ToArray();
        return new(voters.Length, others.Length, (place, reply) => others.Contains(reply.MemberAt(place)));
    }

    private Electorate OfWanted(Func<PresentationReply, bool> counts)
    {
        var others = Wanted.Where(IsOther).ToArray();
        return new(Wanted.Length, others.Length, (place, reply) => others.Contains(place) && counts(reply));
    }

    private bool IsOther(ReplicaId member) => member != Self.Id && Members.PlaceOf(member) != Self.Replica.Place;
}

/// <summary>Some replicas of a group, of which a majority counts.</summary>
/// <param name="Size">Their number.</param>
/// <param name="Others">Their number without the presented replica.</param>
/// <param name="Includes">True if an answer from a place is that of one of the others.</param>
internal sealed record Electorate(int Size, int Others, Func<ReplicaPlace, PresentationReply, bool> Includes)
{
    /// <summary>The number of others that are a majority, together with the presented replica if that belongs to them.</summary>
    public int Needed => (Size / 2) + 1 - (Size - Others);
}
