using System.Text;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Reads what one application has in one keyspace, with the permissions of the console's visitor.</summary>
/// <remarks>A record in an unknown format causes an <see cref="OrleansException"/>.</remarks>
internal sealed class VisitorRecords(DataReader reader, KeyspaceDescriptor keyspace, string application, CancellationToken stop)
{
    private const int MaxRecords = 2000;
    private const int MaxStatesOfGrain = 100;

    private readonly ApplicationKeys keys = new(application);

    public string KeyspaceName => keyspace.Name;

    public GrainInspector Inspector => new(new VisitorKeyspace(reader, keyspace), keys, reader.Time);

    private string AllClusters => $"{application}/clusters/{{";

    /// <exception cref="DataProblemException">A name is not valid, or the visitor may not read the keyspace.</exception>
    public static VisitorRecords Open(DataReader reader, string? keyspace, string? application, CancellationToken stop)
    {
        if (application is null || !ApplicationKeys.IsName(application))
        {
            throw DataProblemException.Invalid($"an application's name has 1 to {Names.MaxLength} letters, digits, dots, - and _");
        }

        return new(reader, reader.OpenToList(keyspace), application, stop);
    }

    /// <summary>True if the application has state, streams or global grains here.</summary>
    public Task<bool> IsHomeAsync() => HasKeysAsync(keys.AllGlobal, keys.AllStates, keys.AllStreams);

    public Task<bool> HasRemindersAsync() => HasKeysAsync(keys.AllReminders);

    /// <summary>The same facts that doctor collects.</summary>
    public async Task<ApplicationFacts> ReadFactsAsync() => new(application, keyspace)
    {
        View = await ReadViewAsync(),
        HasData = await HasKeysAsync(keys.AllStates, keys.AllReminders, keys.AllStreams),
        HasMembership = await HasKeysAsync(AllClusters),
        HasStreams = await HasKeysAsync(keys.AllStreams),
    };

    public async Task<ApplicationView> ReadViewAsync() =>
        ApplicationView.Of(keys, await ScanAsync(keys.AllGlobal), await ScanAsync(ApplicationRecords.AllSilos(keys)));

    /// <summary>The membership tables, by their cluster ids.</summary>
    public async Task<Dictionary<string, StoredTable>> ReadMembershipAsync()
    {
        var tables = new Dictionary<string, StoredTable>();
        foreach (var entry in await ScanAsync(AllClusters))
        {
            if (StoredValue.KeyOf(entry)[AllClusters.Length..].Split("}/") is [var cluster, "table"])
            {
                tables[Uri.UnescapeDataString(cluster)] = StoredValue.JsonOf<StoredTable>(entry);
            }
        }

        return tables;
    }

    /// <summary>The first grains that have a claim. It skips those whose ids are shortened in their keys, or are not text.</summary>
    public async Task<List<GrainId>> ListClaimedAsync(int count)
    {
        var grains = new List<GrainId>();
        foreach (var key in (await ListAsync(keys.AllOwners, count)).Select(StoredValue.KeyOf))
        {
            var id = Uri.UnescapeDataString(key[keys.AllOwners.Length..].Trim('{', '}'));
            if (GrainId.TryParse(id, out var grain) && keys.Owner(grain) == key)
            {
                grains.Add(grain);
            }
        }

        return grains;
    }

    /// <summary>Null if the grain has no claim.</summary>
    public async Task<Claim?> ReadClaimAsync(GrainId grain) =>
        await reader.GetAsync(keyspace, Encoding.UTF8.GetBytes(keys.Owner(grain)), stop) is { } entry
            ? StoredValue.JsonOf<Claim>(entry)
            : null;

    /// <summary>How often the grain's states in this keyspace have been written.</summary>
    public async Task<long> CountWritesAsync(GrainId grain)
    {
        // Longer keys hold the parts of a large state.
        var prefix = keys.StatesOf(grain);
        var entries = await ListAsync(prefix, MaxStatesOfGrain);
        return entries.Where(entry => !StoredValue.KeyOf(entry)[prefix.Length..].Contains('/')).Sum(static entry => (long)entry.Version);
    }

    private async Task<bool> HasKeysAsync(params string[] prefixes)
    {
        foreach (var prefix in prefixes)
        {
            if (await ListAsync(prefix, 1) is [_])
            {
                return true;
            }
        }

        return false;
    }

    private Task<List<KeyValueEntry>> ListAsync(string prefix, int count) =>
        reader.ListAsync(keyspace, Encoding.UTF8.GetBytes(prefix), null, count, stop);

    private ValueTask<List<KeyValueEntry>> ScanAsync(string prefix) =>
        reader.ScanAsync(keyspace, Encoding.UTF8.GetBytes(prefix), null, stop).Take(MaxRecords).ToListAsync(stop);
}
