namespace MultiDc.Client.OrleansInternals;

/// <summary>Distinguishes Orleans clients from the client that each silo hosts for its own calls.</summary>
internal static class ClientIds
{
    /// <summary>True if the sender of a call claims to be a client outside the cluster's silos.</summary>
    public static bool IsExternal(GrainId? source) =>
        source is { } sender && sender.IsClient() && !sender.Key.AsSpan().StartsWith("hosted-"u8);
}
