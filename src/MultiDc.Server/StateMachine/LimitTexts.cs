using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>The limits that a write can meet. Several share a <see cref="SessionOutcome"/>, and only that is stored.</summary>
internal static class LimitTexts
{
    public const string Sum = "the sum does not fit into 64 bits";
    public const string Patch = "the patch does not fit the key's value. Send the whole value";
    public const string LeasesOfUser = "a user with prefix permissions may hold only half of the leases that others leave free, and has "
        + "reached that limit";

    public const string TrackedKey = "a batch over several shards can neither write the state of an indexed grain, nor use the keys of "
        + "an index. Write that key separately";

    public static readonly string Trackers = $"the keyspace has its maximum number of indexes ({TrackedIndex.MaxOfShard})";
    public static readonly string Value = $"the value would have more than {KeyLimits.MaxValueBytes} bytes";
    public static readonly string Results = $"the batch's results would have more than {BatchOperation.MaxResultBytes} bytes";
    public static readonly string Guards = $"the shard has its maximum number of guards ({Guard.MaxGuardsOfShard})";
    public static readonly string Leases = $"the shard has its maximum number of leases ({LeaseLimits.MaxLeasesOfShard})";
    public static readonly string KeysOfLease = $"the lease has its maximum number of keys ({LeaseLimits.MaxKeysOfLease})";
    public static readonly string Intents = $"a shard has its maximum of {TransactionLimits.MaxOpenOfShard} open transactions";

    public static readonly string Prefixes =
        $"the prefixes to delete have more than {DeletePrefixOperation.MaxKeys} keys or {DeletePrefixOperation.MaxValueBytes >> 20} MiB";

    public static readonly string HeldKeys =
        $"open transactions would hold more than {TransactionLimits.MaxHeldKeyBytesOfShard} bytes of keys in a shard";

    public static readonly string Decisions =
        $"a shard has its maximum of {TransactionLimits.MaxUnfinishedOfShard} transactions that other shards have not finished";

    // For a repeated write, if the replica has restarted since the first.
    public static readonly string AnySize = $"{Sum}, or {Value}, or {Results}, or {Prefixes}";
    public static readonly string AnyCount = $"{Guards}, or {Leases}, or {KeysOfLease}, or {LeasesOfUser}";
}
