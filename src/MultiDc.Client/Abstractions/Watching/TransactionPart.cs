namespace MultiDc;

/// <summary>Tells that a revision is one shard's part of a committed transaction over several shards.</summary>
/// <param name="Decider">The shard whose part is the commit. With the next two, it names the transaction in its keyspace.</param>
/// <param name="Term">The Raft term of that shard.</param>
/// <param name="Number">The number of the attempt in that term.</param>
/// <param name="Participants">In the decider's part: how many other parts there are. Otherwise 0.</param>
/// <param name="PreparedAt">The revision since which the part's keys were held. In the decider's part: its own revision.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.TransactionPart")]
public sealed record TransactionPart(
    [property: Id(0)] int Decider, [property: Id(1)] ulong Term, [property: Id(2)] ulong Number, [property: Id(3)] int Participants,
    [property: Id(4)] ulong PreparedAt);
