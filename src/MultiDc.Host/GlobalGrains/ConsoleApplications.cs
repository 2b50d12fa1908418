using System.Text;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.GlobalGrains;

/// <summary>The applications with global grains, for the console. It finds them by their silos' locks, with the visitor's rights.</summary>
internal sealed class ConsoleApplications : IApplicationCatalog
{
    private const string Locks = "multidc.lock/";
    private const int NamesOfPage = 20;
    private const int MaxSilos = 2000;

    public async Task<ApplicationPage> ListAsync(DataReader reader, LocksRequest request, CancellationToken cancellationToken)
    {
        var (keyspace, prefix) = (reader.OpenToList(request.Keyspace), GivenBytes.ToKey(new(null, Locks + request.Prefix)));
        var (found, after) = (new List<ShownApplication>(), request.After);
        for (var names = 0; names < NamesOfPage; names++)
        {
            // Locks without a tag begin with a brace, which sorts after all names of applications.
            if (await reader.ListAsync(keyspace, prefix, after, 1, cancellationToken) is not [var first]
                || StoredValue.KeyOf(first)[Locks.Length..].Split('/') is not [var name and not [>= '{', ..], .. var rest])
            {
                return new(found, null, true);
            }

            var isName = ApplicationKeys.IsName(name) && rest.Length > 0;
            after = isName ? KeyPrefixes.LastOf(Encoding.UTF8.GetBytes($"{Locks}{name}/")) : first.Key.ToArray();
            if (isName && await ReadAsync(reader, keyspace, name, cancellationToken) is { } application)
            {
                found.Add(application);
            }
        }

        return new(found, after, true);
    }

    private static async Task<ShownApplication?> ReadAsync(
        DataReader reader, KeyspaceDescriptor keyspace, string name, CancellationToken cancellationToken)
    {
        var keys = new ApplicationKeys(name);
        if (!reader.MayRead(keyspace.Name, Encoding.UTF8.GetBytes(keys.AllGlobal))
            || await ScanAsync(ApplicationRecords.AllSilos(keys)) is not [_, ..] locks)
        {
            return null;
        }

        var records = await ScanAsync(keys.AllGlobal);
        try
        {
            var view = ApplicationView.Of(keys, records, locks);
            return new(
                name, view.Settings.DescribeMode(),
                [.. view.Summarize().Select(static one => new ShownCluster(one.Cluster, one.State, one.Silos, one.Grains))]);
        }
        catch (OrleansException unreadable)
        {
            return new(name, $"unknown. {unreadable.Message}", []);
        }

        ValueTask<List<KeyValueEntry>> ScanAsync(string prefix) =>
            reader.ScanAsync(keyspace, Encoding.UTF8.GetBytes(prefix), null, cancellationToken).Take(MaxSilos)
                .ToListAsync(cancellationToken);
    }
}
