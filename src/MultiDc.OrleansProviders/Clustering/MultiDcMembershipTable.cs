using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Clustering;

/// <summary>The membership table. Each silo's heartbeat has a key beside it, so that heartbeats never conflict with its writes.</summary>
internal sealed class MultiDcMembershipTable(ClusterStore store) : IMembershipTable
{
    private volatile SeenTable? seen;

    public Task InitializeMembershipTable(bool tryInitTableVersion) => InitializeMembershipTableAsync(tryInitTableVersion, default);

    public Task DeleteMembershipTableEntries(string clusterId) => DeleteMembershipTableEntriesAsync(clusterId, default);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => CleanupDefunctSiloEntriesAsync(beforeDate, default);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, default);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync(default);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => InsertRowAsync(entry, tableVersion, default);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, default);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, default);

    public Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken)
    {
        seen = null;
        return store.InitializeAsync(tryInitTableVersion, cancellationToken);
    }

    public Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken) => clusterId == store.ClusterId
        ? store.Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(store.Prefix), cancellationToken)
        : Task.CompletedTask;

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken)
    {
        var all = await ReadAllAsync(cancellationToken).ConfigureAwait(false);
        return all.TryGet(key) is { } row ? new(row, all.Version) : new(all.Version);
    }

    public async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        var (entry, heartbeats) = await ScanAsync(cancellationToken).ConfigureAwait(false);
        var table = StoredValue.JsonOf<StoredTable>(entry);

        // A restore changes the first revision too, but need not take the version back.
        seen = seen is { } last && last.Created != entry.CreateRevision && last.Version > table.Version
            ? throw TableIsGone()
            : new(entry.CreateRevision, table.Version);
        var rows = table.Members.Select(member => Tuple.Create(member.ToEntry(HeartbeatOf(member, heartbeats)), member.Version.ToString()));
        return new(rows.ToList(), new TableVersion(table.Version, ETagOf(entry, table)));
    }

    public Task<bool> InsertRowAsync(MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) =>
        WriteAsync(entry, null, tableVersion, cancellationToken);

    public Task<bool> UpdateRowAsync(MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken) =>
        WriteAsync(entry, etag ?? "", tableVersion, cancellationToken);

    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) =>
        store.Keyspace.PutAsync(
            store.HeartbeatKey(entry.SiloAddress), StoredValue.OfJson(StoredValue.Utc(entry.IAmAliveTime)), cancellationToken);

    // The version stays, as with Orleans' own tables: the rows that go were dead at this version already.
    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        var before = beforeDate.UtcDateTime;
        while (true)
        {
            var (entry, heartbeats) = await ScanAsync(cancellationToken).ConfigureAwait(false);
            var table = StoredValue.JsonOf<StoredTable>(entry);
            StoredMember[] kept = [.. table.Members.Where(member => !member.IsDefunct(HeartbeatOf(member, heartbeats), before))];
            if (kept.Length == table.Members.Length
                || await store.TryReplaceAsync(entry, table with { Members = kept }, cancellationToken).ConfigureAwait(false))
            {
                // This includes heartbeats that an interrupted cleanup has left.
                var old = heartbeats.Where(heartbeat => heartbeat.Value < before).Select(static heartbeat => heartbeat.Key);
                foreach (var key in old.Except(kept.Select(member => store.HeartbeatKey(member.Silo))))
                {
                    await store.Keyspace.DeleteAsync(key, cancellationToken).ConfigureAwait(false);
                }

                return;
            }
        }
    }

    // It repeats only if a cleanup came between. After any other write the ETag differs.
    private async Task<bool> WriteAsync(MembershipEntry row, string? rowETag, TableVersion version, CancellationToken cancellationToken)
    {
        while (true)
        {
            var entry = await store.GetTableAsync(cancellationToken).ConfigureAwait(false) ?? throw TableIsGone();
            var table = StoredValue.JsonOf<StoredTable>(entry);
            if (version.VersionEtag != ETagOf(entry, table)
                || table.With(row, rowETag, version.Version, store.Datacenter) is not { } next)
            {
                return false;
            }

            if (await store.TryReplaceAsync(entry, next, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }
    }

    private async Task<(KeyValueEntry Table, Dictionary<string, DateTime> Heartbeats)> ScanAsync(CancellationToken cancellationToken)
    {
        var (table, heartbeats) = await store.ScanAsync(cancellationToken).ConfigureAwait(false);
        return (table ?? throw TableIsGone(), heartbeats);
    }

    private DateTime HeartbeatOf(StoredMember member, Dictionary<string, DateTime> heartbeats) =>
        heartbeats.GetValueOrDefault(store.HeartbeatKey(member.Silo));

    // A table that was deleted and created again has another first revision, so the ETags of the former one do not fit.
    private static string ETagOf(KeyValueEntry entry, StoredTable table) => $"{entry.CreateRevision}-{table.Version}";

    // A new table at version 0 would let a second cluster form beside the running one.
    private OrleansException TableIsGone() => new(
        $"The membership table '{store.TableKey}' is gone from keyspace '{store.Keyspace.Name}': it was deleted or replaced, or the "
        + "keyspace was dropped. Stop all silos of the cluster, then start them again.");

    private sealed record SeenTable(Revision Created, int Version);
}
