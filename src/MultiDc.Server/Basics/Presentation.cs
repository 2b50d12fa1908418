using System.Buffers;

namespace MultiDc.Server.Basics;

/// <summary>
/// What a new opening of a replica reports to the other replicas of its group before it takes part: the state of its store when it was
/// opened. It is the same for all receivers and repetitions.
/// </summary>
/// <param name="StoreId">The store.</param>
/// <param name="Epoch">The opening's number in that store. Openings of an intact store never have the same.</param>
/// <param name="OpeningId">A random id, which distinguishes two openings that have the same number anyway.</param>
/// <param name="Term">The durable term.</param>
/// <param name="VotedFor">The <see cref="ReplicaId"/> it voted for in that term; 0: nobody.</param>
/// <param name="LastTerm">The term of the last entry of its log.</param>
/// <param name="LastIndex">The index of that entry.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Presentation")]
internal sealed record Presentation(
    [property: Id(0)] Guid StoreId, [property: Id(1)] ulong Epoch, [property: Id(2)] Guid OpeningId, [property: Id(3)] ulong Term,
    [property: Id(4)] ulong VotedFor, [property: Id(5)] ulong LastTerm, [property: Id(6)] ulong LastIndex)
{
    /// <summary>The replica's Raft id; 0: the founder's of the datacenter's first replica.</summary>
    [Id(7)]
    public ulong Member { get; init; }

    /// <summary>The silo's <see cref="SiloProtocol.Current"/>.</summary>
    [Id(8)]
    public int Protocol { get; init; }

    /// <summary>The silo's <see cref="SiloProtocol.Minimum"/>. Zero from release 0.6.0.</summary>
    [Id(9)]
    public int MinProtocol { get; init; }

    public static Presentation Of(Guid storeId, Storage.Epoch epoch, Guid openingId, RaftRecovery recovered) => new(
        storeId, epoch.Value, openingId, recovered.HardState.Term.Value, recovered.HardState.VotedFor.Value, recovered.LastEntry.Term.Value,
        recovered.LastEntry.Index.Value) { Protocol = SiloProtocol.Current, MinProtocol = SiloProtocol.Minimum };
}

/// <summary>The answer of another replica to a <see cref="Presentation"/>.</summary>
[GenerateSerializer, Alias("MultiDc.PresentationVerdict")]
internal enum PresentationVerdict
{
    /// <summary>
    /// It agrees with what the other replica remembers. From now on that one listens to this opening, and to no earlier one.
    /// </summary>
    Accepted,

    /// <summary>
    /// A later opening is known. Either this presentation was delayed, or its store has lost the later opening. Only the store itself can
    /// tell which.
    /// </summary>
    Superseded,

    /// <summary>The store has lost what the replica had promised. Nobody listens to it any more.</summary>
    RolledBack,

    /// <summary>The replica's home is another store.</summary>
    NotTheHome,

    /// <summary>
    /// Never sent. The receiver of an answer uses it if the answer's store is not the home of its replica, as the receiver knows it. Then
    /// one of the two stores belongs to another system, or was exchanged.
    /// </summary>
    Foreign,

    /// <summary>
    /// The presented replica is not a member of the group that the answering one knows. It was replaced, or has not been added yet. The
    /// ring can tell which.
    /// </summary>
    NotAMember,
}

/// <summary>The answer to a <see cref="Presentation"/>.</summary>
/// <param name="StoreId">The answering replica's own store.</param>
/// <param name="Verdict">What it says.</param>
/// <param name="Detail">Why, unless accepted.</param>
/// <param name="Leader">The leader that the answering replica follows now. The opening needs its answer as well.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.PresentationReply")]
internal sealed record PresentationReply(
    [property: Id(0)] Guid StoreId, [property: Id(1)] PresentationVerdict Verdict, [property: Id(2)] string Detail, [property: Id(3)] DatacenterId? Leader)
{
    /// <summary>The answering replica's Raft id; 0: the founder's of the datacenter's first replica.</summary>
    [Id(4)]
    public ulong Member { get; init; }

    /// <summary>True if the answering replica has no vote yet. Then it has not heard enough, and its answer does not count.</summary>
    [Id(5)]
    public bool IsNewcomer { get; init; }

    /// <summary>Which of its datacenter's replicas <see cref="Leader"/> is; 0: the first.</summary>
    [Id(6)]
    public int LeaderOrdinal { get; init; }

    /// <summary>
    /// The configuration in <see cref="Known"/>, see <see cref="ConfigurationCodec"/>. Null if the answering replica does not know its
    /// group yet.
    /// </summary>
    [Id(7)]
    public byte[]? Configuration { get; init; }

    /// <summary>The term of the answering replica's last entry.</summary>
    [Id(8)]
    public ulong LastTerm { get; init; }

    /// <summary>The index of that entry.</summary>
    [Id(9)]
    public ulong LastIndex { get; init; }

    /// <summary>The group's members as the answering replica knows them.</summary>
    /// <exception cref="CodecException">A later version has written them.</exception>
    public KnownConfiguration Known
    {
        get => Configuration is null
            ? KnownConfiguration.None
            : new(ConfigurationCodec.Decode(Configuration), new(new(LastTerm), new(LastIndex)));
        init => (Configuration, LastTerm, LastIndex) = value.IsNone
            ? (null, 0, 0)
            : (Encode(value.Configuration), value.Last.Term.Value, value.Last.Index.Value);
    }

    /// <summary>The Raft id of the member that has answered at this place.</summary>
    public ReplicaId MemberAt(ReplicaPlace place) => Member == 0 ? GroupMembers.IdOf(place.Datacenter) : new(Member);

    /// <summary>Where the leader is that the answering replica follows now.</summary>
    public ReplicaPlace? LeaderPlace => Leader is { } leader ? new(leader, Math.Max(1, LeaderOrdinal)) : null;

    private static byte[] Encode(GroupConfiguration configuration)
    {
        var bytes = new ArrayBufferWriter<byte>(ConfigurationCodec.EncodedLength(configuration));
        ConfigurationCodec.Encode(configuration, bytes);
        return bytes.WrittenSpan.ToArray();
    }
}
