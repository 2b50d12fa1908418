namespace MultiDc.Ring;

/// <summary>What a keyspace is for. Backups, splits and <c>multidc doctor</c> use it instead of guessing from the names of keys.</summary>
public enum KeyspacePurpose
{
    /// <summary>The grain state, reminders and streams of Orleans applications.</summary>
    Application = 1,

    /// <summary>Orleans' membership tables and grain directories. They describe running processes, so a restore leaves them out.</summary>
    Membership = 2,

    /// <summary>The data of the Consul API, which needs a single shard.</summary>
    Consul = 3,
}

/// <summary>The names of the purposes, in the stored ring and on the command line.</summary>
internal static class KeyspacePurposes
{
    public static string? NameOf(KeyspacePurpose? purpose) => purpose?.ToString().ToLowerInvariant();

    /// <summary>Null for a name that a later release has added.</summary>
    public static KeyspacePurpose? Find(string? name) =>
        Enum.GetValues<KeyspacePurpose>().Cast<KeyspacePurpose?>().FirstOrDefault(purpose => NameOf(purpose) == name);

    /// <summary>Describes why a keyspace cannot have its purpose. Null if it can.</summary>
    public static string? DescribeProblem(KeyspaceDescriptor keyspace)
    {
        if (keyspace.Purpose is not { } purpose)
        {
            return null;
        }

        if (!Enum.IsDefined(purpose))
        {
            return "its purpose must be application, membership or consul";
        }

        if (keyspace.HasRegisters)
        {
            return $"the purpose '{NameOf(purpose)}' needs Raft shards, not registers";
        }

        var shards = Math.Max(keyspace.ShardCount, keyspace.Split?.ShardCount ?? 0);
        return purpose == KeyspacePurpose.Consul && shards > 1 ? "it is used by the Consul API, which needs one shard" : null;
    }
}
