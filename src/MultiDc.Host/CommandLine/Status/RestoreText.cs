using MultiDc.Ring;

namespace MultiDc.CommandLine.Status;

/// <summary>How status and doctor describe a keyspace that is closed for a restore.</summary>
internal static class RestoreText
{
    /// <summary>What follows the keyspace's name in a sentence.</summary>
    public static string Describe(KeyspaceDescriptor keyspace)
    {
        var from = RestoreSource.Of(keyspace.Restore) is { } source ? $" from backup {Shown.Argument(source.Backup)}" : "";
        return $"is being restored{from}, and serves no clients until its restore has ended";
    }
}
