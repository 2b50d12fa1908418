namespace MultiDc.Server.Basics;

/// <summary>
/// An opening of a replica, and a term. A leader asks its follower's silo whether the follower still has this stamp, instead of sending a
/// heartbeat. <c>Pump/PublishedStamp.cs</c> explains why that is safe.
/// </summary>
/// <param name="OpeningId">The random id of the opening, as in its frames.</param>
/// <param name="Term">The term.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaStamp")]
internal readonly record struct ReplicaStamp([property: Id(0)] Guid OpeningId, [property: Id(1)] ulong Term);
