using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.Shared;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Copies states from the storage named <paramref name="from"/> into MultiDc, each at most once.</summary>
internal sealed class StateCopier(IServiceProvider services, string from, MultiDcGrainStorage target, MultiDcStorageOptions options)
{
    private readonly ProviderConnection connection = new(services, options);
    private readonly IActivatorProvider activators = services.GetRequiredService<IActivatorProvider>();
    private readonly IGrainStorage source = services.GetRequiredKeyedService<IGrainStorage>(from);

    public async Task<CopyOutcome> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        if (await connection.Keyspace.GetEntryAsync(connection.Keys.CopyMark(grainId, stateName), cancellationToken) is not null)
        {
            return CopyOutcome.Skipped;
        }

        var former = new GrainState<T>(activators.GetActivator<T>().Create());
        await source.ReadStateAsync(stateName, grainId, former, cancellationToken);
        if (!former.RecordExists)
        {
            return CopyOutcome.NotInSource;
        }

        var content = target.Serialize(stateName, grainId, former.State);
        return await target.ImportAsync(stateName, grainId, content, cancellationToken) ? CopyOutcome.Copied : CopyOutcome.Skipped;
    }
}

/// <summary>What became of one state that was to be copied.</summary>
internal enum CopyOutcome
{
    Copied,
    Skipped,
    NotInSource,
}
