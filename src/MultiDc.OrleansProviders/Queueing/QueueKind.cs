namespace MultiDc.OrleansProviders.Queueing;

/// <summary>The queues of a keyspace. Calls in one of them never wait for those in another.</summary>
internal enum QueueKind
{
    /// <summary>Calls that a grain or its caller waits for.</summary>
    Foreground,

    /// <summary>Leases and membership, which also use the client's reserve.</summary>
    Priority,

    /// <summary>Periodic scans of all shards, which can take long.</summary>
    Background,

    /// <summary>Queries, which can read many states at once.</summary>
    Queries,
}
