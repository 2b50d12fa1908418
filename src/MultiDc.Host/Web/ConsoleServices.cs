using System.Runtime.CompilerServices;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Services;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Web;

/// <summary>The services in Consul's keyspace, for the console. It reads their keys with the visitor's rights.</summary>
/// <param name="keyspace">The keyspace. The API may be served by other silos.</param>
internal sealed class ConsoleServices(string keyspace) : IServiceCatalog
{
    private const int MaxServices = 100;
    private const int MaxInstances = 50;
    private const int MaxListed = 20;
    private const int MaxTextLength = 200;

    // A page of services ends with the one that has this instance.
    private const int InstancesOfPage = 5000;

    private static readonly byte[] AllServices = StoredKeys.Bytes(StoredKeys.Service);
    private static readonly byte[] AllNodes = StoredKeys.Bytes(StoredKeys.Node);

    public bool IsVisibleTo(DataReader reader) => reader.Narrow(keyspace, AllServices).Count > 0;

    public async Task<ServicePage> ListServicesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken)
    {
        if (Find(reader) is not { } found)
        {
            return new(
                [], null, "No service has registered yet. Services register through Consul's API, or with AddMultiDcService in .NET.",
                "multidc run --consul", false);
        }

        var (services, count) = (new List<ShownService>(), 0);
        await foreach (var one in ReadAsync(reader, found, AllServices, request.After, cancellationToken).ConfigureAwait(false))
        {
            if (services.LastOrDefault()?.Name != one.Service.Name)
            {
                if (services.Count == MaxServices || count >= InstancesOfPage)
                {
                    var next = KeyPrefixes.LastOf(StoredKeys.Bytes(StoredKeys.OfService(services[^1].Name)));
                    return new(services, next, null, null, reader.IsLocal);
                }

                services.Add(new(one.Service.Name, [], []));
            }

            services[^1] = With(services[^1], one);
            count++;
        }

        return new(services, null, null, null, reader.IsLocal);
    }

    public async Task<InstancePage> ListInstancesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken)
    {
        var name = request.Service is { Length: > 0 } given ? given : throw DataProblemException.Invalid("name a service");
        var prefix = GivenBytes.ToKey(new(null, StoredKeys.OfService(name)));
        var instances = Find(reader) is not { } found ? []
            : await ReadAsync(reader, found, prefix, request.After, cancellationToken).Take(MaxInstances + 1)
                .ToListAsync(cancellationToken).ConfigureAwait(false);

        // The next page may begin with the last instance's results, which count for nothing without it.
        var next = instances.Count > MaxInstances ? StoredKeys.Bytes(instances[MaxInstances - 1].Instance.Key) : null;
        return new([.. instances.Take(MaxInstances).Select(Show)], next, reader.IsLocal);
    }

    // Consul's API takes no other kind of keyspace.
    private KeyspaceDescriptor? Find(DataReader reader) =>
        reader.Find(keyspace) is { ShardCount: 1, HasRegisters: false } found ? found : null;

    private static async IAsyncEnumerable<PlacedInstance> ReadAsync(
        DataReader reader, KeyspaceDescriptor keyspace, byte[] prefix, byte[]? after,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Registry? nodes = null;
        var entries = ScanAsync(reader, keyspace, prefix, after, cancellationToken);
        await foreach (var instance in InstancesOf(entries).ConfigureAwait(false))
        {
            if (nodes is null && !instance.Registration.IsOfAgent)
            {
                // A registry bounds its memory itself.
                nodes = new(0, new());
                await foreach (var (key, entry) in ScanAsync(reader, keyspace, AllNodes, null, cancellationToken).ConfigureAwait(false))
                {
                    nodes.Set(key, entry, 0);
                }
            }

            yield return nodes is null ? new(instance, null) : PlacedInstance.Of(instance, nodes);
        }
    }

    private static IAsyncEnumerable<(string Key, KeyValueEntry Entry)> ScanAsync(
        DataReader reader, KeyspaceDescriptor keyspace, byte[] prefix, byte[]? after, CancellationToken cancellationToken) =>
        from allowed in reader.Narrow(keyspace.Name, prefix).ToAsyncEnumerable()
        from entry in reader.ScanAsync(keyspace, allowed, after, cancellationToken)
        let key = Store.TextOf(entry.Key)
        where key is not null
        select (key, entry);

    // The results of an instance's checks follow it directly. So only one instance is in memory.
    private static async IAsyncEnumerable<Instance> InstancesOf(IAsyncEnumerable<(string Key, KeyValueEntry Entry)> entries)
    {
        var (registry, current) = (new Registry(0, new()), "");
        await foreach (var (key, entry) in entries.ConfigureAwait(false))
        {
            if (Registry.Split(key).InstanceKey is var owner && owner != current)
            {
                if (registry.All() is [var complete])
                {
                    yield return complete;
                }

                (registry, current) = (new(0, new()), owner);
            }

            registry.Set(key, entry, 0);
        }

        if (registry.All() is [var last])
        {
            yield return last;
        }
    }

    private static ShownService With(ShownService service, PlacedInstance one)
    {
        var name = Cut(one.Service.Datacenter);
        var health = service.Datacenters.FirstOrDefault(known => known.Name == name) ?? new(name, 0, 0, 0);
        health = one.Status switch
        {
            CheckStatus.Passing => health with { Passing = health.Passing + 1 },
            CheckStatus.Warning => health with { Warning = health.Warning + 1 },
            _ => health with { Critical = health.Critical + 1 },
        };

        // Instances come in the order of their datacenters.
        return service with
        {
            Tags = [.. service.Tags.Union(one.Service.Tags.Select(Cut)).Take(MaxListed)],
            Datacenters = [.. service.Datacenters.Where(known => known.Name != name).Append(health).Take(MaxListed)],
        };
    }

    private static ShownInstance Show(PlacedInstance one) => new(
        one.Service.Id, one.Service.Datacenter, Cut(one.Service.NodeName), Cut(one.Address), one.Service.Port,
        [.. one.Service.Tags.Take(MaxListed).Select(Cut)], CheckResult.NameOf(one.Status),
        [
            .. one.Instance.Checks().Concat(one.Node?.Checks() ?? [])
                .Select(static check => new ShownCheck(Cut(check.Definition.Name), CheckResult.NameOf(check.Status), Cut(check.Output))),
        ]);

    private static string Cut(string text) => ShownBytes.Cut(text, MaxTextLength);
}
