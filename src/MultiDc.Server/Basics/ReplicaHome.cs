using System.Buffers.Binary;

namespace MultiDc.Server.Basics;

/// <summary>
/// The store that is a replica's home, as the ring's shard stores it under the replica's seat. It is written in the lowest version that can
/// hold it:
/// <code>
///         the first home     store's id (16 bytes)
/// 2       a later home       version (1), generation (4, little-endian), store's id
/// 3       moved or moving    version (1), generation (4), turn (4), store's id, id of the store that it moves to, or zeros
/// </code>
/// </summary>
/// <param name="StoreId">The store.</param>
/// <param name="Generation">The number of homes that were named for the replica before, including those that it never moved to.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaHome")]
internal sealed record ReplicaHome([property: Id(0)] Guid StoreId, [property: Id(1)] int Generation)
{
    /// <summary>Stands for the home of a seat that was taken away.</summary>
    public static readonly Guid NoStore = Guid.Empty;

    private const byte VersionOfLater = 2;
    private const byte VersionOfMoved = 3;
    private const int IdBytes = 16;
    private const int LaterBytes = 1 + sizeof(int) + IdBytes;
    private const int MovedBytes = 1 + (2 * sizeof(int)) + (2 * IdBytes);

    /// <summary>True if the store has replaced another one.</summary>
    public bool IsReplacement => Generation > 0;

    /// <summary>The turn of the member that has the seat, see <see cref="Basics.Seats"/>. 0: the seat's first member.</summary>
    [Id(2)]
    public int Turn { get; init; }

    /// <summary>The store that the replica moves to. Null if it does not move.</summary>
    [Id(3)]
    public Guid? MovesTo { get; init; }

    /// <summary>The home of the member that takes the seat over. Null if the replica does not move.</summary>
    public ReplicaHome? Next => MovesTo is { } store ? MovedTo(store) : null;

    /// <summary>The home of the seat's next member, on this store. No member had its turn before.</summary>
    public ReplicaHome MovedTo(Guid storeId) => new(storeId, Generation + 1) { Turn = Generation + 1 };

    /// <summary>The home after a move was given up.</summary>
    public ReplicaHome NotMoved() => this with { Generation = Generation + 1, MovesTo = null };

    /// <summary>The home of a seat that is taken away. A later member of the seat has a new number.</summary>
    /// <param name="last">The last home. Null: the seat had none.</param>
    public static ReplicaHome Vacant(ReplicaHome? last)
    {
        var turn = ((last?.Next ?? last)?.Generation ?? 0) + 1;
        return new(NoStore, turn) { Turn = turn };
    }

    public byte[] Serialize()
    {
        if (!IsReplacement && MovesTo is null)
        {
            return StoreId.ToByteArray();
        }

        var isLater = Turn == 0 && MovesTo is null;
        var bytes = new byte[isLater ? LaterBytes : MovedBytes];
        bytes[0] = isLater ? VersionOfLater : VersionOfMoved;
        var rest = bytes.AsSpan(1);
        BinaryPrimitives.WriteInt32LittleEndian(rest, Generation);
        rest = rest[sizeof(int)..];
        if (!isLater)
        {
            BinaryPrimitives.WriteInt32LittleEndian(rest, Turn);
            rest = rest[sizeof(int)..];
            (MovesTo ?? Guid.Empty).TryWriteBytes(rest[IdBytes..]);
        }

        StoreId.TryWriteBytes(rest);
        return bytes;
    }

    /// <exception cref="FormatException">The bytes are not a home, or have a later format.</exception>
    public static ReplicaHome Deserialize(ReadOnlyMemory<byte> bytes)
    {
        var span = bytes.Span;
        if (span.Length == IdBytes)
        {
            return new(new Guid(span), 0);
        }

        if (span.Length == LaterBytes && span[0] == VersionOfLater
            && BinaryPrimitives.ReadInt32LittleEndian(span[1..]) is > 0 and var later)
        {
            return new(new Guid(span[(1 + sizeof(int))..]), later);
        }

        if (span.Length == MovedBytes && span[0] == VersionOfMoved
            && BinaryPrimitives.ReadInt32LittleEndian(span[1..]) is >= 0 and var generation
            && BinaryPrimitives.ReadInt32LittleEndian(span[(1 + sizeof(int))..]) is >= 0 and var turn && turn <= generation)
        {
            var stores = span[(1 + (2 * sizeof(int)))..];
            var next = new Guid(stores[IdBytes..]);
            return new(new Guid(stores[..IdBytes]), generation) { Turn = turn, MovesTo = next == Guid.Empty ? null : next };
        }

        throw new FormatException("the stored home of a replica is not readable");
    }
}
