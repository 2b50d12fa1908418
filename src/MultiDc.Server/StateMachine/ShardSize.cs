namespace MultiDc.Server.StateMachine;

/// <summary>How much a shard holds, or a change of that.</summary>
/// <param name="Keys">The number of keys.</param>
/// <param name="Bytes">The bytes of keys and values.</param>
internal readonly record struct ShardSize(long Keys, long Bytes)
{
    public static ShardSize operator +(ShardSize one, ShardSize other) => new(one.Keys + other.Keys, one.Bytes + other.Bytes);

    public static ShardSize operator -(ShardSize one, ShardSize other) => new(one.Keys - other.Keys, one.Bytes - other.Bytes);
}
