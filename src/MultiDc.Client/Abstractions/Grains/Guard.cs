using System.Text;
using System.Text.Json.Serialization;

namespace MultiDc.Grains;

/// <summary>
/// Fences a write, which is rejected as <see cref="RejectionReason.FencingTokenStale"/> if the guard is outdated. The guard of a held lock
/// is checked against the lock itself, so it protects all keys of the lock's keyspace. It can be serialized and used by another process.
/// </summary>
/// <remarks>
/// A guard that you create with your own token is checked by each shard separately. A shard remembers the greatest token that it has seen
/// under the name, and rejects smaller ones. It remembers a token as soon as a write with it is in the log, even if the write is then
/// rejected for another reason. Shards never forget a guard by themselves, because its protection would end unnoticed. A shard remembers
/// <see cref="MaxGuardsOfShard"/> names. It rejects further ones as <see cref="RejectionReason.LimitReached"/> until
/// <see cref="ForgetGuardOperation"/> makes room.
/// </remarks>
/// <param name="Name">What is guarded, often the lock's name: 1 to <see cref="MaxNameBytes"/> bytes of UTF-8.</param>
/// <param name="Token">The holder's token.</param>
[GenerateSerializer, Immutable, OmitDefaultMemberValues, Alias("MultiDc.Guard")]
public sealed record Guard([property: Id(0)] string Name, [property: Id(1)] ulong Token)
{
    /// <summary>The maximum length of a name in bytes.</summary>
    public const int MaxNameBytes = 128;

    /// <summary>The maximum number of names that a shard remembers. Part of the replicated contract.</summary>
    public const int MaxGuardsOfShard = 65_536;

    /// <summary>Opaque text that identifies the lock and its holder. Null in a guard with your own token.</summary>
    [Id(2), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Lock { get; init; }

    /// <summary>Returns the name and the token.</summary>
    public override string ToString() => $"{nameof(Guard)} {{ {nameof(Name)} = {Name}, {nameof(Token)} = {Token} }}";

    /// <summary>Says what is wrong with the guard, or null.</summary>
    public string? DescribeProblem() =>
        Name is null ? "the guard has no name" : UnicodeText.DescribeProblem(Name) is { } problem ? $"the guard's name: {problem}"
        : Encoding.UTF8.GetByteCount(Name) switch
    {
        0 => "the guard's name is empty",
        > MaxNameBytes and var bytes => $"the guard's name has {bytes} bytes; at most {MaxNameBytes} are allowed",
        _ => null,
    };
}

/// <summary>
/// Forgets the guard that is set on this operation, if its token is not stale. Afterwards any token is accepted under that name. Use it
/// only for names under which nobody writes any more.
/// </summary>
/// <param name="Key">Any key of the shard that is to forget the guard. The key itself does not change.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ForgetGuardOperation")]
public sealed record ForgetGuardOperation(ReadOnlyMemory<byte> Key) : WriteOperation(Key);
