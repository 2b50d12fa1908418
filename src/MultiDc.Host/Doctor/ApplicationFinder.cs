using System.Text;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using ClusterMember = MultiDc.Backup.Exclusion.ClusterMember;

namespace MultiDc.Host.Doctor;

/// <summary>What an Orleans application has in one keyspace.</summary>
/// <param name="Name">The application.</param>
/// <param name="Keyspace">The keyspace.</param>
internal sealed record ApplicationFacts(string Name, KeyspaceDescriptor Keyspace)
{
    /// <summary>True if it has state, reminders or streams there.</summary>
    public bool HasData { get; init; }

    public bool HasStreams { get; init; }

    /// <summary>Its silos with global grains or streams.</summary>
    public ApplicationView View { get; init; } = ApplicationView.Empty;

    /// <summary>The silos that are active in its membership tables there. They are read only while a dropped keyspace is kept.</summary>
    public IReadOnlyList<ClusterMember> Members { get; init; } = [];

    /// <summary>True if running silos keep their grains there, unlike in a restored copy. Known under the same condition.</summary>
    public bool IsInUse { get; init; }
}

/// <summary>The applications that were found.</summary>
/// <param name="Found">One entry for each application and keyspace.</param>
/// <param name="Unreadable">The keyspaces that the user may not read.</param>
internal sealed record ApplicationSurvey(IReadOnlyList<ApplicationFacts> Found, IReadOnlyList<KeyspaceDescriptor> Unreadable);

/// <summary>Finds Orleans applications by the first part of their keys. It skips keyspaces that are being restored.</summary>
internal sealed class ApplicationFinder(IMultiDcClient client, ReadableKeys readable, bool readsSilos)
{
    // A keyspace without a purpose may have millions of unrelated prefixes.
    private const int MaxPagesOfUndeclared = 5;
    private const int MaxPages = 100;
    private const int KeysOfPage = 200;
    private const int KeyspacesAtOnce = 8;

    /// <exception cref="MultiDcException">A keyspace does not answer.</exception>
    public static async Task<ApplicationSurvey> FindAsync(IMultiDcClient client, RingSnapshot ring, CancellationToken cancellationToken)
    {
        var readable = await ReadableKeys.OfAsync(client, cancellationToken).ConfigureAwait(false);
        var keyspaces = ring.Keyspaces.Where(static one => !one.HasRegisters && one.Purpose != KeyspacePurpose.Consul && !one.IsRestoring)
            .ToLookup(one => readable.MayRead(one.Name, ""));
        var finder = new ApplicationFinder(client, readable, readsSilos: !ring.DroppedKeyspaces.IsEmpty);
        var found = new List<ApplicationFacts>();
        foreach (var some in keyspaces[true].Chunk(KeyspacesAtOnce))
        {
            var results = await Task.WhenAll(some.Select(one => finder.FindInAsync(one, cancellationToken))).ConfigureAwait(false);
            found.AddRange(results.SelectMany(static facts => facts));
        }

        return new(found, [.. keyspaces[false]]);
    }

    public static string? FindApplicationOf(string key) => key.Split('/') switch
    {
        [var name, "clusters" or "copied" or "global" or "owners" or "state", ['{', ..], _, ..] when ApplicationKeys.IsName(name) => name,
        [var name, "reminders", { Length: 8 }, ['{', ..], _, ..] when ApplicationKeys.IsName(name) => name,

        // An index's keys sort before the states, and can fill the whole page.
        [var name, "index", var id, "b" or "e" or "m", _, ..] when ApplicationKeys.IsName(name) && IndexIds.IsId(id) => name,
        [var name, "index", "audits" or "workers", var id] when ApplicationKeys.IsName(name) && IndexIds.IsId(id) => name,
        _ => null,
    };

    private async Task<List<ApplicationFacts>> FindInAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var found = new List<ApplicationFacts>();
        foreach (var name in await FindNamesAsync(keyspace, cancellationToken).ConfigureAwait(false))
        {
            var keys = new ApplicationKeys(name);
            var records = new ApplicationRecords(client.Keyspace(keyspace.Name).WithReadLevel(ReadLevel.Linearizable), keys);
            var hasData = readable.HasDataAsync(keyspace.Name, name, cancellationToken);
            var view = records.ReadAsync(cancellationToken);
            await Task.WhenAll(hasData, view).ConfigureAwait(false);
            var facts = new ApplicationFacts(name, keyspace)
            {
                HasData = await hasData.ConfigureAwait(false),
                View = await view.ConfigureAwait(false),
            };
            found.Add(readsSilos ? await AddSilosAsync(facts, keys, cancellationToken).ConfigureAwait(false) : facts);
        }

        return found;
    }

    private async Task<ApplicationFacts> AddSilosAsync(ApplicationFacts facts, ApplicationKeys keys, CancellationToken cancellationToken)
    {
        var keyspace = facts.Keyspace.Name;
        var tables = await client.Keyspace(keyspace).ScanPagedAsync(keys.AllClusters, cancellationToken).ToListAsync(cancellationToken)
            .ConfigureAwait(false);

        // Silos without global grains have no lease, but a record, which is also in a keyspace that has only their reminders.
        var isInUse = facts.View.Silos.Count > 0
            || (await readable.HasKeysAsync(keyspace, keys.AllRunning, cancellationToken).ConfigureAwait(false)
                && await readable.HasKeysAsync(keyspace, keys.AllStates, cancellationToken).ConfigureAwait(false));
        return facts with { Members = ClusterMember.FindActive(tables), IsInUse = isInUse };
    }

    // Each page continues after all keys that share the first part of the previous page's last key.
    private async Task<SortedSet<string>> FindNamesAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        var rest = KeyInterval.All;
        for (var pages = keyspace.Purpose is null ? MaxPagesOfUndeclared : MaxPages; pages > 0; pages--)
        {
            var page = await client.ScanWithoutValuesAsync(keyspace.Name, rest, cancellationToken).Take(KeysOfPage)
                .ToListAsync(cancellationToken).ConfigureAwait(false);
            names.UnionWith(page.Select(static entry => FindApplicationOf(Encoding.UTF8.GetString(entry.Key.Span))).OfType<string>());
            if (page.Count < KeysOfPage)
            {
                break;
            }

            var last = page[^1].Key;
            var slash = last.Span.IndexOf((byte)'/');
            rest = KeyInterval.Between(slash < 0 ? last : KeyInterval.OfPrefix(last[..(slash + 1)]).Before!.Value, null);
        }

        return names;
    }
}
