using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Server.Basics;

/// <summary>
/// What one replica remembers about another one of its group, and how it judges the presentation of that replica. Immutable and pure.
/// </summary>
/// <param name="StoreId">The store of the last accepted opening.</param>
/// <param name="Epoch">The epoch of that opening. 0: none yet.</param>
/// <param name="OpeningId">The id of that opening.</param>
/// <param name="Promises">What the replica has promised.</param>
internal sealed record PeerRecord(Guid StoreId, ulong Epoch, Guid OpeningId, Promises Promises)
{
    private const int Format = 1;

    /// <summary>Nothing is known about the replica.</summary>
    public static readonly PeerRecord Nothing = new(Guid.Empty, 0, Guid.Empty, default);

    /// <summary>True if this is the last accepted opening.</summary>
    public bool IsOf(Guid storeId, ulong epoch, Guid openingId) => Epoch == epoch && OpeningId == openingId && StoreId == storeId && epoch > 0;

    /// <summary>
    /// Judges a presentation. It may arrive twice, late, or after newer messages of the replica. The caller has checked that the store is
    /// the replica's home.
    /// </summary>
    public (PresentationVerdict Verdict, string Detail) Judge(Presentation presented) =>

        // A repetition of the accepted presentation. It does not include what the replica has promised since.
        IsOf(presented.StoreId, presented.Epoch, presented.OpeningId) ? (PresentationVerdict.Accepted, "")
        : presented.Epoch == Epoch ? (PresentationVerdict.RolledBack, $"another opening of its store already had epoch {Epoch}")
        : presented.Epoch < Epoch
            ? (PresentationVerdict.Superseded, $"its store has been opened with epoch {Epoch}, but now has epoch {presented.Epoch}")
        : Promises.DescribeForgotten(presented) is { } forgotten ? (PresentationVerdict.RolledBack, forgotten)
        : (PresentationVerdict.Accepted, "");

    /// <summary>What to remember after a presentation was accepted.</summary>
    public PeerRecord After(Presentation accepted) =>
        new(accepted.StoreId, accepted.Epoch, accepted.OpeningId, Promises.And(new(accepted.Term, accepted.VotedFor, 0)));

    public byte[] Serialize() => JsonSerializer.SerializeToUtf8Bytes(
        new Stored(Format, StoreId, Epoch, OpeningId, Promises.Term, Promises.VotedFor, Promises.LastIndex), StoredMemoryJson.Default.Stored);

    /// <exception cref="FormatException">The bytes are not such a memory, or have a later format.</exception>
    public static PeerRecord Deserialize(ReadOnlySpan<byte> bytes)
    {
        Stored? stored;
        try
        {
            stored = JsonSerializer.Deserialize(bytes, StoredMemoryJson.Default.Stored);
        }
        catch (JsonException exception)
        {
            throw new FormatException("what is stored of another replica is not readable", exception);
        }

        return stored is { Format: Format }
            ? new(stored.StoreId, stored.Epoch, stored.OpeningId, new(stored.Term, stored.VotedFor, stored.LastIndex))
            : throw new FormatException($"a replica's memory of format {stored?.Format}; this version reads {Format}");
    }

    internal sealed record Stored(int Format, Guid StoreId, ulong Epoch, Guid OpeningId, ulong Term, ulong VotedFor, ulong LastIndex);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(PeerRecord.Stored))]
internal sealed partial class StoredMemoryJson : JsonSerializerContext;
