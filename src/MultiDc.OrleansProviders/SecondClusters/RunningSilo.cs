using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>A silo that has stored classes but no global grains. It keeps rewriting this record, which otherwise expires.</summary>
/// <param name="Cluster">Orleans' ClusterId.</param>
/// <param name="Address">Orleans' address of the silo.</param>
/// <param name="Host">The name of its machine, because silos on different machines can have the same loopback address.</param>
/// <param name="Unmarked">Its types with state or reminders that no other cluster may run.</param>
/// <param name="Marked">Those that may have an activation in each cluster.</param>
/// <param name="IsAdmitted">False while it is still looking for other clusters.</param>
internal sealed record RunningSilo(string Cluster, string Address, string Host, string[] Unmarked, string[] Marked, bool IsAdmitted)
{
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan RenewalPeriod = TimeSpan.FromSeconds(2);

    public static async Task<StoredSilo[]> ReadAllAsync(ApplicationRecords records, CancellationToken cancellationToken)
    {
        var entries = await records.Keyspace.ScanPagedAsync(records.Keys.AllRunning, cancellationToken).ToListAsync(cancellationToken)
            .ConfigureAwait(false);
        return
        [
            .. entries.Select(static entry => new StoredSilo(
                StoredValue.KeyOf(entry), entry.CreateRevision.Value, entry.ModifyRevision.Value, StoredValue.JsonOf<RunningSilo>(entry))),
        ];
    }
}

/// <summary>A record with its key, and the revisions of its first and its latest write.</summary>
internal sealed record StoredSilo(string Key, ulong Created, ulong Modified, RunningSilo Silo);
