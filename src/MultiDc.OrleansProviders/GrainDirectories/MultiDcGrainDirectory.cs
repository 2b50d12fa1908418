using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;
using Orleans.GrainDirectory;

namespace MultiDc.OrleansProviders.GrainDirectories;

/// <summary>
/// Keeps each activation under a key without a lease. A silo that is cut off from MultiDc would lose its leases, but not its activations.
/// </summary>
internal sealed class MultiDcGrainDirectory(IServiceProvider services, MultiDcGrainDirectoryOptions options)
    : IGrainDirectory, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly ProviderConnection connection = new(services, options) { Reads = CallKind.Lookup };
    private readonly string clusterId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;

    // Null in a host that was not started.
    private IClusterMembershipService? membership;

    public void Participate(ISiloLifecycle lifecycle) => membership = services.GetRequiredService<IClusterMembershipService>();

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
        var found = entry is null ? null : Read(grainId, entry);
        return found is null || await IsOfFormerTableAsync(found, cancellationToken).ConfigureAwait(false) ? null : found;
    }

    // It goes round again only if it has found an entry that it may replace, or that entry was removed meanwhile.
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
            if (present is not null && Read(address.GrainId, present) is var winner && winner.ActivationId != previous?.ActivationId
                && !await IsOfFormerTableAsync(winner, cancellationToken).ConfigureAwait(false))
            {
                return winner;
            }
        }
    }

    // Orleans takes an unknown silo for dead only if the entry's version is older than its own. But a membership table that was made anew
    // counts from 0. A silo is in the table before it has activations, so one that the table lacks now is gone.
    private async ValueTask<bool> IsOfFormerTableAsync(GrainAddress entry, CancellationToken cancellationToken)
    {
        if (membership?.CurrentSnapshot is not { } known || entry.SiloAddress is not { } silo || known.Members.ContainsKey(silo)
            || entry.MembershipVersion < known.Version)
        {
            return false;
        }

        try
        {
            var table = await services.GetRequiredService<IMembershipTable>().ReadAllAsync(cancellationToken).ConfigureAwait(false);
            return table.TryGet(silo) is null;
        }
        catch (Exception exception) when (exception is not (OrleansException or OperationCanceledException))
        {
            throw new OrleansException($"The membership table does not say whether silo {silo} is alive: {exception.Message}", exception);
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
