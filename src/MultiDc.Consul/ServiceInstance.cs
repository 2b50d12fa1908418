using MultiDc.Consul.Services;

namespace MultiDc.Consul;

/// <summary>A registered instance of a service.</summary>
/// <param name="Name">The service.</param>
/// <param name="Id">The instance.</param>
/// <param name="Datacenter">Where it was registered.</param>
/// <param name="Address">Where clients reach it.</param>
/// <param name="Port">Its port. 0 if it has named none.</param>
/// <param name="Status">The worst status of its checks: <c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Tags">Its tags.</param>
/// <param name="Meta">Further facts.</param>
public sealed record ServiceInstance(
    string Name, string Id, string Datacenter, string Address, int Port, string Status, IReadOnlyList<string> Tags,
    IReadOnlyDictionary<string, string> Meta)
{
    internal static async Task<IReadOnlyList<ServiceInstance>> ListAsync(
        IMultiDcClient client, string? name, string keyspace, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var registry = new Registry(0, new());
        var (asked, rights) = (name is null ? StoredKeys.Service : StoredKeys.OfService(name), Rights.OfAnybody);

        // This also waits for the connection.
        var loading = LoadAsync(asked);
        await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (name is not null && (loading.IsCompletedSuccessfully
            || loading.Exception?.InnerException is MultiDcUnavailableException { Reason: RejectionReason.AccessDenied }))
        {
            var store = new Store(client, keyspace, timeout ?? new MultiDcClientOptions().DefaultTimeout);
            (var groups, rights) = await Spellings.FindAsync(store, name, cancellationToken).ConfigureAwait(false);
            loading = groups.Length > 0 ? Task.WhenAll(groups.Except([asked]).Select(LoadAsync)) : loading;
        }

        await loading.ConfigureAwait(false);
        try
        {
            await (registry.All().All(static one => one.Registration.IsOfAgent) ? Task.CompletedTask : LoadAsync(StoredKeys.Node))
                .ConfigureAwait(false);
        }
        catch (MultiDcUnavailableException exception) when (exception.Reason == RejectionReason.AccessDenied)
        {
            // Each instance has the address of its node too. Only the checks of nodes are missing.
        }

        return
        [
            .. from instance in name is null ? registry.All() : Spellings.Choose(registry.In(asked), name, rights)
               where !instance.Registration.IsNode
               let placed = PlacedInstance.Of(instance, registry)
               let one = instance.Registration
               select new ServiceInstance(
                   one.Name, one.Id, one.Datacenter, placed.Address, one.Port, CheckResult.NameOf(placed.Status), one.Tags, one.Meta),
        ];

        async Task LoadAsync(string prefix)
        {
            await foreach (var entry in client.ScanAsync(keyspace, StoredKeys.Bytes(prefix), timeout, cancellationToken)
                .ConfigureAwait(false))
            {
                _ = Store.TextOf(entry.Key) is { } key ? registry.Set(key, entry, 0) : null;
            }
        }
    }
}
