using System.Text;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Core;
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
    private const int ExaminedMarks = 5;

    private readonly ApplicationKeys keys = new(application);

    public string KeyspaceName => keyspace.Name;

    public GrainInspector Inspector => new(new VisitorKeyspace(reader, keyspace), keys, reader.Time);

    public VisitorStates States => new(reader, keyspace, keys, stop);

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

    public async Task<GrainNames> ReadNamesAsync() => new(await ReadKeyTypesAsync());

    /// <summary>A visitor who may read only some grains or streams sees their IDs as they are stored.</summary>
    public async Task<GrainKeyTypes> ReadKeyTypesAsync()
    {
        var key = Encoding.UTF8.GetBytes(GrainKeyTypes.KeyOf(application));
        return GrainKeyTypes.Of(reader.MayRead(keyspace.Name, key) ? await reader.GetAsync(keyspace, key, stop) : null);
    }

    /// <summary>The tags of the first grains that have a claim.</summary>
    public async Task<string[]> ListClaimedAsync(int count)
    {
        var claims = await ListAsync(keys.AllOwners, count);
        return [.. claims.Select(entry => StoredValue.KeyOf(entry)[keys.AllOwners.Length..]).Where(StateKey.IsTag)];
    }

    /// <summary>Null if the grain has no claim.</summary>
    public async Task<Claim?> ReadClaimAsync(string tag) =>
        await reader.GetAsync(keyspace, Encoding.UTF8.GetBytes(keys.AllOwners + tag), stop) is { } entry
            ? StoredValue.JsonOf<Claim>(entry)
            : null;

    /// <summary>The oldest deadline that is due before a time. It looks only at the first marks, which may be of cancelled ones.</summary>
    public async Task<StoredDeadline?> FindOverdueAsync(DateTimeOffset before)
    {
        var deadlines = new DeadlineKeys(keys);
        var marks = await ListAsync(keys.AllDue, ExaminedMarks);
        foreach (var mark in marks.Where(one => deadlines.TimeOf(one) < before.ToUnixTimeMilliseconds()))
        {
            if (await ReadDeadlineAsync(mark.Key) is { } marked
                && await ReadDeadlineAsync(Encoding.UTF8.GetBytes(deadlines.Key(marked))) == marked)
            {
                return marked;
            }
        }

        return null;
    }

    private async Task<StoredDeadline?> ReadDeadlineAsync(ReadOnlyMemory<byte> key) =>
        await reader.GetAsync(keyspace, key, stop) is { } entry ? StoredValue.JsonOf<StoredDeadline>(entry) : null;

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
