namespace MultiDc.Ring;

/// <summary>Where a keyspace's leaders go while neither it nor the silos' configuration prefers a datacenter.</summary>
public enum LeaderPolicy
{
    /// <summary>They stay where they were elected.</summary>
    Stay = 0,

    /// <summary>They gather in a datacenter that sends two thirds of the requests, or else where clients wait least on average.</summary>
    Auto = 1,

    /// <summary>Each datacenter gets an equal share.</summary>
    Spread = 2,
}

/// <summary>The names of the policies, in the stored ring and on the command line.</summary>
internal static class LeaderPolicies
{
    public static string? NameOf(LeaderPolicy? policy) => policy?.ToString().ToLowerInvariant();

    public static LeaderPolicy? Find(string? name) =>
        Enum.GetValues<LeaderPolicy>().Cast<LeaderPolicy?>().FirstOrDefault(policy => NameOf(policy) == name);
}
