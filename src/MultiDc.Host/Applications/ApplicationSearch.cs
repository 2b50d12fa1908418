using System.Text;
using MultiDc.Client;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>A keyspace that has keys of an application.</summary>
/// <param name="Application">The application.</param>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="IsHome">False if it has only the application's membership or reminders.</param>
/// <param name="HasReminders">Reminders make a keyspace the home only if the application has no other.</param>
internal sealed record ApplicationKeyspace(string Application, string Keyspace, bool IsHome, bool HasReminders = false);

/// <summary>Finds the applications whose keys the console's visitor may read. Unlike doctor, it works with access to a prefix.</summary>
internal sealed class ApplicationSearch(DataReader reader, CancellationToken stop)
{
    private const string Locks = "multidc.lock/";
    private const int MaxApplications = 200;
    private const int KeyspacesAtOnce = 8;
    private const int KeysOfPage = 20;
    private const int MaxPages = 100;

    // A keyspace without a purpose may have millions of unrelated prefixes.
    private const int MaxPagesOfUndeclared = 20;

    /// <summary>One application for each keyspace with its state, so that a restored copy is not mistaken for the original.</summary>
    public static IEnumerable<ApplicationAddress> Group(IEnumerable<ApplicationKeyspace> found)
    {
        foreach (var named in found.GroupBy(static one => one.Application).OrderBy(static one => one.Key, StringComparer.Ordinal))
        {
            var hasHome = named.Any(static one => one.IsHome);
            var keyspaces = named.ToLookup(one => hasHome ? one.IsHome : one.HasReminders, static one => one.Keyspace);
            string[] homes = [.. keyspaces[true].Order(StringComparer.Ordinal)];
            foreach (var home in homes)
            {
                // Membership in 'shop-cluster' belongs to the state in 'shop'. Any other name gives no hint.
                var membership = keyspaces[false].Where(one => one == $"{home}-cluster" || !homes.Any(other => one == $"{other}-cluster"));
                yield return new(named.Key, home, [.. membership]);
            }

            foreach (var keyspace in homes.Length == 0 ? keyspaces[false] : [])
            {
                yield return new(named.Key, keyspace, []);
            }
        }
    }

    public async Task<FoundApplications> FindAsync()
    {
        // Names rarely change, and they are most wanted while shards elect their leaders.
        reader.IsLocal = true;
        var keyspaces = reader.ListKeyspaces().Keyspaces.Where(static one => one.CanList).Select(one => reader.Open(one.Name))
            .Where(static one => one.Purpose != KeyspacePurpose.Consul);
        var found = new List<ApplicationKeyspace>();
        var unsearched = new List<string>();
        foreach (var some in keyspaces.Chunk(KeyspacesAtOnce))
        {
            foreach (var (keyspace, search) in some.Select(one => (one, SearchAsync(one))).ToArray())
            {
                try
                {
                    found.AddRange(await search);
                }
                catch (MultiDcUnavailableException)
                {
                    unsearched.Add(keyspace.IsRestoring ? $"{keyspace.Name} (being restored)" : keyspace.Name);
                }
            }
        }

        var shards = keyspaces.ToDictionary(static one => one.Name, static one => one.ShardCount);
        var applications = Group(found).Take(MaxApplications)
            .Select(one => one with { Shards = one.MembershipKeyspaces!.Append(one.Keyspace).Sum(name => shards[name!]) });
        return new([.. applications], unsearched, CanShow: true);
    }

    private async Task<List<ApplicationKeyspace>> SearchAsync(KeyspaceDescriptor keyspace)
    {
        // The locks of running silos reveal their application even if the search of the keys ends before it.
        var names = new HashSet<string>();
        foreach (var prefix in reader.Narrow(keyspace.Name, []))
        {
            names.UnionWith(await FindNamesAsync(keyspace, "", prefix));
            byte[] locks = [.. Encoding.UTF8.GetBytes(Locks), .. prefix];
            if (locks.Length <= KeyLimits.MaxKeyBytes)
            {
                names.UnionWith(await FindNamesAsync(keyspace, Locks, locks));
            }
        }

        var found = new List<ApplicationKeyspace>();
        foreach (var name in names.Where(name => reader.MayRead(keyspace.Name, Encoding.UTF8.GetBytes($"{name}/"))).Take(MaxApplications))
        {
            var records = new VisitorRecords(reader, keyspace, name, stop);
            var isHome = await records.IsHomeAsync();
            found.Add(new(name, keyspace.Name, isHome, !isHome && await records.HasRemindersAsync()));
        }

        return found;
    }

    // Each page continues after all keys that share their first part below the root with the previous page's last key.
    private async Task<HashSet<string>> FindNamesAsync(KeyspaceDescriptor keyspace, string root, byte[] prefix)
    {
        var names = new HashSet<string>();
        byte[]? after = null;
        for (var pages = keyspace.Purpose is null ? MaxPagesOfUndeclared : MaxPages; pages > 0; pages--)
        {
            var page = await reader.ListAsync(keyspace, prefix, after, KeysOfPage, stop);
            var keys = page.Select(entry => StoredValue.KeyOf(entry)[root.Length..]);
            names.UnionWith(keys.Select(ApplicationFinder.FindApplicationOf).OfType<string>());
            if (page.Count < KeysOfPage)
            {
                break;
            }

            var last = page[^1].Key.ToArray();
            after = KeyPrefixes.FolderOf(last, Encoding.UTF8.GetBytes(root)) is { } folder ? KeyPrefixes.LastOf(folder) : last;
        }

        return names;
    }
}
