using MultiDc.Ring;

namespace MultiDc.Server.Splits;

/// <summary>What the driver of a split needs from the system. A call that fails may have happened, or may still happen.</summary>
internal interface ISplitCalls
{
    /// <summary>Asks the leader of a shard. Null if none has served the request in time.</summary>
    Task<SplitReply?> AskAsync(KeyspaceDescriptor group, int shard, SplitRequest request, TimeSpan timeout);

    /// <summary>Changes the ring atomically, and returns it. Null if that has failed.</summary>
    Task<RingSnapshot?> ChangeRingAsync(Func<RingSnapshot, RingSnapshot> change);

    /// <summary>Gives the ring to the datacenters that answer.</summary>
    Task TellRingAsync(RingSnapshot ring);

    /// <summary>Leaves room for clients, after a page that took so long.</summary>
    Task PaceAsync(long bytes, TimeSpan took);
}
