using System.Collections.Immutable;

namespace MultiDc.Server.Basics;

/// <summary>The result of a new home's request to become a member of its group.</summary>
[GenerateSerializer, Alias("MultiDc.JoinOutcome")]
internal enum JoinOutcome
{
    /// <summary>The replica is not the leader. Ask the others.</summary>
    NotLeader,

    /// <summary>The next step has been started, or must wait. Ask again.</summary>
    UnderWay,

    /// <summary>The replica has its vote, and nothing is left to do.</summary>
    Settled,

    /// <summary>The ring names another store as the home.</summary>
    NotTheHome,

    /// <summary>One of the old and the new replica is a witness, and the other is not.</summary>
    Refused,
}

/// <summary>The answer to a new home that wants to join its group.</summary>
/// <param name="Outcome">The result.</param>
/// <param name="IsMember">True if the replica is a member, even if only as a learner.</param>
/// <param name="Detail">The reason.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.JoinReply")]
internal sealed record JoinReply([property: Id(0)] JoinOutcome Outcome, [property: Id(1)] bool IsMember, [property: Id(2)] string Detail)
{
    /// <summary>The seats that the group shall have, but where it has no member yet.</summary>
    [Id(3)]
    public ImmutableArray<string> Missing { get; init; } = [];
}
