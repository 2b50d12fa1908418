using System.Text;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup.Exclusion;

/// <summary>One write of a silo's record.</summary>
internal readonly record struct Renewal(string Key, Revision Revision);

/// <summary>The records that an Orleans application's running silos have in one keyspace.</summary>
internal sealed class ApplicationKeyspace(SystemWork work, string keyspace, string application)
{
    private const int ClaimsAtOnce = 64;
    private const int PagesAtOnce = 16;

    private readonly MultiDcKeyspace live =
        work.Client.WithPriority().Keyspace(keyspace).WithTimeout(work.Timeout).WithReadLevel(ReadLevel.Linearizable);

    // The priority is for the few requests that keep a hold alive.
    private readonly MultiDcKeyspace bulk = work.Client.Keyspace(keyspace).WithTimeout(work.Timeout).WithReadLevel(ReadLevel.Linearizable);

    public string Name => keyspace;

    public string Application => application;

    private string Global => $"{application}/global/{{{application}}}/";

    /// <summary>The silos with a lease.</summary>
    public async Task<ApplicationSilo[]> ReadSilosAsync(CancellationToken cancellationToken)
    {
        var locks = await ScanAsync(LockKeys.OfLock($"{Global}silos/"), cancellationToken).ConfigureAwait(false);
        if (locks.Count == 0)
        {
            return [];
        }

        var reports = (await ScanAsync($"{Global}status/", cancellationToken).ConfigureAwait(false)).ToDictionary(KeyOf);
        return
        [
            .. locks.Select(ApplicationSilo.Parse).Select(record => new ApplicationSilo(
                record, reports.TryGetValue($"{Global}status/{record["id"]}", out var report) ? ApplicationSilo.Parse(report) : null)),
        ];
    }

    /// <summary>True if the application keeps the settings of its global grains here.</summary>
    public async Task<bool> HasSettingsAsync(CancellationToken cancellationToken) =>
        await live.GetEntryAsync($"{Global}settings", cancellationToken).ConfigureAwait(false) is not null;

    /// <summary>The silos without global grains that store grains here, each with its key and the revision of its last renewal.</summary>
    public async Task<Dictionary<Renewal, ApplicationSilo>> ReadPlainSilosAsync(CancellationToken cancellationToken)
    {
        var records = await ScanAsync($"{application}/running/{{{application}}}/", cancellationToken).ConfigureAwait(false);
        return records.ToDictionary(
            static record => new Renewal(KeyOf(record), record.ModifyRevision),
            static record => new ApplicationSilo(ApplicationSilo.Parse(record), null));
    }

    /// <summary>The silos that are active in the membership tables here. A row outlasts a silo that was killed.</summary>
    public async Task<ClusterMember[]> ReadMembersAsync(CancellationToken cancellationToken)
    {
        RestorePass.Show(keyspace, RestorePass.Look);
        return ClusterMember.FindActive(await ScanAsync($"{application}/clusters/{{", cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Stores a hold. A renewal returns false if the hold has expired, because the silos have let its grains continue.</summary>
    public async Task<bool> PutHoldAsync(string id, HeldGrains grains, TimeSpan life, bool isRenewal, CancellationToken cancellationToken)
    {
        var key = $"{Global}holds/{id}";
        Compare[] conditions = isRenewal ? [When.Exists(key)] : [];
        return (await live.BatchAsync(conditions, [Do.PutBytes(key, grains.ToValue(), life)], cancellationToken).ConfigureAwait(false))
            .Succeeded;
    }

    /// <summary>Lists the grains that a hold discards. It must come before the hold.</summary>
    public Task PutDiscardedAsync(string id, HeldGrains grains, TimeSpan life, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(grains.ToPages().Index(), Paced(PagesAtOnce, cancellationToken), async (page, stop) =>
            await bulk.BatchAsync([Do.PutBytes($"{DiscardedBy(id)}{page.Index}", page.Item, life)], stop).ConfigureAwait(false));

    public async Task DeleteHoldAsync(string id, HeldGrains grains)
    {
        await live.DeleteAsync($"{Global}holds/{id}").ConfigureAwait(false);
        await Parallel.ForEachAsync(Enumerable.Range(0, grains.PageCount), Paced(PagesAtOnce, CancellationToken.None), async (page, stop) =>
            await bulk.DeleteAsync($"{DiscardedBy(id)}{page}", stop).ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes the claims of held grains, which no activation uses any more. Each write of a grain requires its claim, so a frozen silo or
    /// a hanging grain can no longer change what is restored.
    /// </summary>
    public Task DeleteClaimsAsync(HeldGrains grains, CancellationToken cancellationToken)
    {
        var claims = grains.Tags.Select(tag => $"{application}/owners/{tag}").ToLookup(static key => key.EndsWith('}'));
        var keys = claims[false].ToAsyncEnumerable().SelectMany(prefix => bulk.ScanPagedAsync(prefix, cancellationToken)).Select(KeyOf)
            .Concat(claims[true].ToAsyncEnumerable());
        return Parallel.ForEachAsync(keys, Paced(ClaimsAtOnce, cancellationToken), async (key, stop) =>
        {
            // The condition keeps a late delete from hitting the claim of a later activation.
            if (await bulk.GetEntryAsync(key, stop).ConfigureAwait(false) is { } claim)
            {
                await bulk.TryDeleteAsync(key, claim.ModifyRevision, stop).ConfigureAwait(false);
            }
        });
    }

    private static string KeyOf(KeyValueEntry entry) => Encoding.UTF8.GetString(entry.Key.Span);

    private static ParallelOptions Paced(int atOnce, CancellationToken cancellationToken) =>
        new() { MaxDegreeOfParallelism = atOnce, CancellationToken = cancellationToken };

    private string DiscardedBy(string hold) => $"{application}/discarded/{{{application}}}/{hold}/";

    private ValueTask<List<KeyValueEntry>> ScanAsync(string prefix, CancellationToken cancellationToken) =>
        live.ScanPagedAsync(prefix, cancellationToken).ToListAsync(cancellationToken);
}
