using MultiDc.Ring;

namespace MultiDc.Server.Splits;

/// <summary>Decides when a keyspace splits by itself. The median counts, so one huge tag causes nothing. Pure.</summary>
internal sealed class SizeTrend(TimeSpan patience)
{
    private Dictionary<string, TimeSpan> largeSince = [];

    /// <summary>The keyspaces that are due, given the sizes of all that may split. A size that is not known counts as small.</summary>
    public KeyspaceDescriptor[] Next(IEnumerable<(KeyspaceDescriptor Keyspace, long?[] ShardBytes)> sizes, TimeSpan now)
    {
        KeyspaceDescriptor[] large =
        [
            .. sizes.Where(static one => one.ShardBytes.Order().ElementAt((one.ShardBytes.Length - 1) / 2) > one.Keyspace.SplitAtBytes)
                .Select(static one => one.Keyspace),
        ];
        largeSince = large.ToDictionary(static one => one.Group, one => largeSince.GetValueOrDefault(one.Group, now));
        return Array.FindAll(large, one => now - largeSince[one.Group] >= patience);
    }
}
