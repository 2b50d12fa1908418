using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;
using Orleans.GrainDirectory;

namespace MultiDc.OrleansProviders.GrainDirectories;

/// <summary>
/// Keeps each activation under a key without a lease. A silo that is cut off from MultiDc would lose its leases, but not its activations.
/// </summary>
internal sealed class MultiDcGrainDirectory(IServiceProvider services, MultiDcGrainDirectoryOptions options) : IGrainDirectory
{
    private readonly ProviderConnection connection = new(services, options);
    private readonly string clusterId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, null, CancellationToken.None);

    public Task<GrainAddress?> Register(GrainAddress address, CancellationToken cancellationToken) =>
        Register(address, null, cancellationToken);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) =>
        Register(address, previousAddress, CancellationToken.None);

    public Task Unregister(GrainAddress address) => Unregister(address, CancellationToken.None);

    public Task<GrainAddress?> Lookup(GrainId grainId) => Lookup(grainId, CancellationToken.None);

    // Orleans replaces the entry of a dead silo when it meets it.
    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;

    public Task UnregisterSilos(List<SiloAddress> siloAddresses, CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress, CancellationToken cancellationToken)
    {
        try
        {
            return await RegisterAsync(address, previousAddress, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcOutcomeUnknownException)
        {
            // The second attempt finds the entry if the first has written it.
            return await RegisterAsync(address, previousAddress, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task Unregister(GrainAddress address, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Activation(clusterId, address.GrainId);
        if (await connection.Keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false) is { } entry
            && Read(address.GrainId, entry).ActivationId == address.ActivationId)
        {
            await connection.Keyspace.TryDeleteAsync(key, entry.ModifyRevision, cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task<GrainAddress?> Lookup(GrainId grainId, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Activation(clusterId, grainId);
        var entry = await connection.Keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false);
        return entry is null ? null : Read(grainId, entry);
    }

    // It goes round again only if the entry of the previous activation is there, or was removed meanwhile.
    private async Task<GrainAddress> RegisterAsync(GrainAddress address, GrainAddress? previous, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Activation(clusterId, address.GrainId);
        var value = StoredValue.OfJson(new StoredActivation(address.SiloAddress, address.ActivationId, address.MembershipVersion.Value));
        KeyValueEntry? present = null;
        while (true)
        {
            var result = await connection.Keyspace
                .BatchAsync([Conditions.Unchanged(key, present)], [Do.PutBytes(key, value)], [Do.Get(key)], cancellationToken)
                .ConfigureAwait(false);
            if (result.Succeeded)
            {
                return address;
            }

            present = result.Results[0].Entry;
            if (present is not null && Read(address.GrainId, present) is var winner && winner.ActivationId != previous?.ActivationId)
            {
                return winner;
            }
        }
    }

    private static GrainAddress Read(GrainId grain, KeyValueEntry entry)
    {
        var (silo, activation, version) = StoredValue.JsonOf<StoredActivation>(entry);
        return new() { GrainId = grain, SiloAddress = silo, ActivationId = activation, MembershipVersion = new(version) };
    }
}

/// <summary>An entry of the directory as it is stored.</summary>
internal sealed record StoredActivation(SiloAddress? Silo, ActivationId Activation, long MembershipVersion);
