using MultiDc.Routing.Links;

namespace MultiDc.Routing.Shards;

/// <summary>A copy of a request that was sent to a replica. Its times count from the start of the request.</summary>
internal sealed class OpenAttempt
{
    public required ReplicaPlace Replica { get; init; }

    public required Task Reply { get; init; }

    public required IDatacenterLink Link { get; init; }

    /// <summary>Identifies the connection, because each has its own token.</summary>
    public required CancellationToken Lost { get; init; }

    /// <summary>Whether the link was up when the copy was sent.</summary>
    public required bool WasUp { get; init; }

    /// <summary>True if the replica was asked as a follower.</summary>
    public required bool IsAtFollower { get; init; }

    /// <summary>True if another copy would compete with this one, for the network or for the keys.</summary>
    public required bool IsCostly { get; init; }

    public required RetryRules Rules { get; init; }

    public required TimeSpan SentAt { get; init; }

    /// <summary>The total size of this process's writes to the shard at that time.</summary>
    public required long WriteBytesInProgress { get; init; }

    /// <summary>From this time on, the copy or its reply may have been lost.</summary>
    public required TimeSpan ResendAt { get; set; }

    /// <summary>True if the link has gone down since, or now uses another gateway or a relay.</summary>
    public bool HasLostRoute => Link.Lost != Lost || (WasUp && !Link.IsUp);
}
