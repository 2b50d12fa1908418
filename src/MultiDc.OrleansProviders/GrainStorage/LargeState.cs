using System.Security.Cryptography;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// What the key of a state holds if the state does not fit into one value. This is format 2. It names no revision, because a restore
/// changes those.
/// </summary>
/// <param name="Id">Names the parts. Each write has a new one, so a part never changes.</param>
/// <param name="Bytes">The size of the state.</param>
/// <param name="Sha256">Its hash.</param>
internal sealed record LargeState(Guid Id, int Bytes, string Sha256)
{
    public const int PartBytes = KeyLimits.MaxValueBytes;
    public const int MaxBytes = MaxParts * PartBytes;

    private const int MaxParts = 16;

    private static ReadOnlySpan<byte> Header => "2:"u8;

    public static LargeState Of(ReadOnlySpan<byte> content) => new(Guid.NewGuid(), content.Length, HashOf(content));

    /// <summary>Null if the entry has another format.</summary>
    public static LargeState? In(KeyValueEntry entry) =>
        !entry.Value.Span.StartsWith(Header) ? null
        : StoredValue.JsonOf<LargeState>(entry, entry.Value.Span[Header.Length..]) is { Bytes: > 0 and <= MaxBytes } large ? large
        : throw StoredValue.Unreadable(entry, $"its size is not between 1 and {MaxBytes} bytes");

    public static IEnumerable<WriteOperation> DeleteParts(string prefix) => PartKeys(prefix).Select(static key => Do.Delete(key));

    public static IEnumerable<string> PartKeys(string prefix) =>
        Enumerable.Range(0, MaxParts).Select(number => ApplicationKeys.StatePart(prefix, number));

    public byte[] ToValue() => [.. Header, .. StoredValue.ToJson(this)];

    public IEnumerable<(string Key, Range Range)> Parts(string stateKey) =>
        Enumerable.Range(0, ((Bytes - 1) / PartBytes) + 1).Select(number => (
            ApplicationKeys.StatePart(ApplicationKeys.PartsOf(stateKey, Id), number),
            new Range(number * PartBytes, Math.Min(Bytes, (number + 1) * PartBytes))));

    public bool Matches(ReadOnlySpan<byte> content) => HashOf(content) == Sha256;

    private static string HashOf(ReadOnlySpan<byte> content) => Convert.ToHexString(SHA256.HashData(content));
}
