using System.Text;

namespace MultiDc.Grains;

/// <summary>
/// A fencing token on a write. The shard remembers the greatest token that it has seen under the guard's name, in its log. It rejects
/// writes with a smaller token as <see cref="RejectionReason.FencingTokenStale"/>. So a former lock holder that was paused cannot change
/// anything after a later holder has written. Use tokens that grow from holder to holder, such as the create revision of the lock's key.
/// </summary>
/// <remarks>
/// Each shard remembers only its own tokens. If the later holder has not written to a shard yet, that shard still accepts writes of the
/// earlier one. So give everything that one lock protects the same <c>{tag}</c> (see <see cref="Ring.HashRange.PartitionOf"/>), and set the
/// guard on a new holder's first write. The shard remembers a token as soon as a write with it is in the log, even if the write is then
/// rejected for another reason. Shards never forget a guard by themselves, because its protection would end unnoticed. A shard remembers
/// <see cref="MaxGuardsOfShard"/> names. It rejects further ones as <see cref="RejectionReason.LimitReached"/> until
/// <see cref="ForgetGuardOperation"/> makes room.
/// </remarks>
/// <param name="Name">What is guarded, often the lock's name: 1 to <see cref="MaxNameBytes"/> bytes of UTF-8.</param>
/// <param name="Token">The holder's token.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Guard")]
public sealed record Guard([property: Id(0)] string Name, [property: Id(1)] ulong Token)
{
    /// <summary>The maximum length of a name in bytes.</summary>
    public const int MaxNameBytes = 128;

    /// <summary>The maximum number of names that a shard remembers. Part of the replicated contract.</summary>
    public const int MaxGuardsOfShard = 65_536;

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
