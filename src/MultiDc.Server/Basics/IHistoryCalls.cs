namespace MultiDc.Server.Basics;

/// <summary>Carries the requests with which a replica fetches its watch history from others.</summary>
internal interface IHistoryCalls
{
    /// <summary>The round trip to a datacenter. Nearer replicas are asked first.</summary>
    TimeSpan DistanceTo(DatacenterId datacenter);

    /// <summary>Asks a replica for a page. Ends within a bounded time, and may throw any exception if there is no answer.</summary>
    /// <returns>Null if the replica cannot answer yet.</returns>
    Task<OlderChanges?> AskAsync(ReplicaAddress peer, OlderChangesRequest request, CancellationToken stop);
}
