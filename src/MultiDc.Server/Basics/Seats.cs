namespace MultiDc.Server.Basics;

/// <summary>
/// The numbers of replicas that move. A <em>seat</em> is one of a shard's replicas in a datacenter, as clients and other replicas address
/// it: <c>orders/3@east</c>, <c>orders/3@east#2</c>. Its first member has the same address. When the replica moves to another store, a new
/// member of the group takes the seat over. It gets an address of its own that nobody had before, such as <c>orders/3@east#9</c>. So
/// whatever stores remember of a member stays true, and a replica can come back to a store that it had left.
/// <para>
/// A member's number is that of its seat, plus 8 for each <em>turn</em>. The seat's first member has turn 0.
/// </para>
/// </summary>
internal static class Seats
{
    private const int Step = ReplicaPlace.MaxPerDatacenter + 1;

    /// <summary>The greatest turn.</summary>
    public const int MaxTurn = 4095;

    /// <summary>The seat of the member at this place.</summary>
    public static ReplicaPlace Seat(this ReplicaPlace place) =>
        place.Ordinal < Step ? place : place with { Ordinal = place.Ordinal % Step };

    /// <summary>The seat of this member.</summary>
    public static ReplicaAddress Seat(this ReplicaAddress member) => ReplicaAddress.Of(member.Shard, member.Place.Seat());

    /// <summary>The turn of this member.</summary>
    public static int Turn(this ReplicaAddress member) => TurnOf(member.Place);

    /// <summary>The turn of the member at this place.</summary>
    public static int TurnOf(ReplicaPlace place) => place.Ordinal / Step;

    /// <summary>True if this is the address of a seat, and not of a member that took it over.</summary>
    public static bool IsSeat(this ReplicaAddress member) => member.Ordinal < Step;

    /// <summary>The member of a seat that has this turn.</summary>
    public static ReplicaAddress Member(this ReplicaAddress seat, int turn) =>
        seat.Seat() with { Ordinal = seat.Seat().Ordinal + (turn * Step) };

    /// <summary>The number of a member.</summary>
    public static int NumberOf(int seat, int turn) => seat + (turn * Step);
}
