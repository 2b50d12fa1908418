using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Collects from a bucket what <see cref="Forgetting"/> needs for its decision.</summary>
internal static class ForgetSurvey
{
    public static async Task<Forgetting> RunAsync(Bucket bucket, string system, CancellationToken cancellationToken)
    {
        var now = bucket.Time.GetUtcNow();
        var activity = new List<ChainActivity>();
        var entries = new List<CatalogEntry>();
        var others = new List<ChainName>();
        foreach (var keyspace in await bucket.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false))
        {
            var all = await (await bucket.ListLogsAsync(keyspace, cancellationToken).ConfigureAwait(false)).ToAsyncEnumerable()
                .Where(HasObjectsAsync).ToArrayAsync(cancellationToken).ConfigureAwait(false);
            others.AddRange(all.Select(static chain => chain.Name).Where(chain => chain.System != system));
            var chains = Array.FindAll(all, chain => chain.Name.System == system);
            if (chains.Length > 0)
            {
                activity.AddRange(chains.Select(ChainActivity.Of));
                entries.Add(CatalogEntry.Of(chains, new(), now));
            }
        }

        var existing = await NewestPoints.TryReadKeyspacesAsync(bucket, entries, cancellationToken).ConfigureAwait(false);
        var roster = await ReadRosterAsync(bucket, system, cancellationToken).ConfigureAwait(false);
        return new(activity, existing, now) { Roster = roster, OtherSystems = others };

        // Some services go on listing an empty folder.
        async ValueTask<bool> HasObjectsAsync(ListedChain chain, CancellationToken stop) =>
            chain.Segments.Count > 0 || await bucket.ListAsync(chain.Name.Parts, stop).ConfigureAwait(false) is [_, ..];
    }

    // A claim that cannot be read, for example because the writer has just replaced it, proves nothing about any keyspace.
    private static async Task<KeyspaceRoster?> ReadRosterAsync(Bucket bucket, string system, CancellationToken cancellationToken)
    {
        var claims = await bucket.ListAsync($"{Bucket.ClaimsName}/", cancellationToken).ConfigureAwait(false);
        if (claims.FindLast(item => WriterClaim.Parse(item.Name)?.System == system) is not { StoredAt: { } storedAt } last)
        {
            return null;
        }

        var content = await bucket.GetAsync($"{Bucket.ClaimsName}/{last.Name}", cancellationToken).ConfigureAwait(false);
        return KeyspaceRoster.Decode(content ?? [], storedAt) ?? new([], DateTimeOffset.MinValue);
    }
}
