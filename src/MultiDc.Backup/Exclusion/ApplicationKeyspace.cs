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

    private readonly MultiDcKeyspace live =
        work.Client.WithPriority().Keyspace(keyspace).WithTimeout(work.Timeout).WithReadLevel(ReadLevel.Linearizable);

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

    /// <summary>Stores a hold. A renewal returns false if the hold has expired, because the silos have let its grains continue.</summary>
    public async Task<bool> PutHoldAsync(string id, HeldGrains grains, TimeSpan life, bool isRenewal, CancellationToken cancellationToken)
    {
        var key = $"{Global}holds/{id}";
        Compare[] conditions = isRenewal ? [When.Exists(key)] : [];
        return (await live.BatchAsync(conditions, [Do.PutBytes(key, grains.ToValue(), life)], cancellationToken).ConfigureAwait(false))
            .Succeeded;
    }

    public Task DeleteHoldAsync(string id) => live.DeleteAsync($"{Global}holds/{id}");

    /// <summary>
    /// Deletes the claims of held grains, which no activation uses any more. Each write of a grain requires its claim, so a frozen silo or
    /// a hanging grain can no longer change what is restored.
    /// </summary>
    public Task DeleteClaimsAsync(HeldGrains grains, CancellationToken cancellationToken)
    {
        // The priority is for the few requests that keep a hold alive.
        var bulk = work.Client.Keyspace(keyspace).WithTimeout(work.Timeout).WithReadLevel(ReadLevel.Linearizable);
        var claims = grains.Tags.Select(tag => $"{application}/owners/{tag}").ToLookup(static key => key.EndsWith('}'));
        var keys = claims[false].ToAsyncEnumerable().SelectMany(prefix => bulk.ScanPagedAsync(prefix, cancellationToken)).Select(KeyOf)
            .Concat(claims[true].ToAsyncEnumerable());
        ParallelOptions paced = new() { MaxDegreeOfParallelism = ClaimsAtOnce, CancellationToken = cancellationToken };
        return Parallel.ForEachAsync(keys, paced, async (key, stop) =>
        {
            // The condition keeps a late delete from hitting the claim of a later activation.
            if (await bulk.GetEntryAsync(key, stop).ConfigureAwait(false) is { } claim)
            {
                await bulk.TryDeleteAsync(key, claim.ModifyRevision, stop).ConfigureAwait(false);
            }
        });
    }

    private static string KeyOf(KeyValueEntry entry) => Encoding.UTF8.GetString(entry.Key.Span);

    private ValueTask<List<KeyValueEntry>> ScanAsync(string prefix, CancellationToken cancellationToken) =>
        live.ScanPagedAsync(prefix, cancellationToken).ToListAsync(cancellationToken);
}
