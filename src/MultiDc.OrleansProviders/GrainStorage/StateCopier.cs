using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Does something with one state, whose type may be known only at run time.</summary>
internal interface IStateCopier
{
    Task<CopyOutcome> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken);
}

/// <summary>Copies states from the storage named <paramref name="from"/> into MultiDc, each at most once.</summary>
internal sealed class StateCopier(IServiceProvider services, string from, MultiDcGrainStorage target, MultiDcStorageOptions options)
    : IStateCopier
{
    private readonly ProviderConnection connection = new(services, options);
    private readonly FormerStorage source =
        new(services, services.GetRequiredKeyedService<IGrainStorage>(from), options.GrainStorageSerializer);

    public bool IsDryRun { get; init; }

    public async Task<CopyOutcome> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        if (await ExistsAsync(connection.Keys.CopyMark(grainId, stateName), cancellationToken))
        {
            return CopyOutcome.Skipped;
        }

        if (await source.ReadAsync<T>(stateName, grainId, cancellationToken) is not { } content)
        {
            return CopyOutcome.NotInSource;
        }

        var isNew = IsDryRun
            ? !await ExistsAsync(connection.Keys.State(grainId, stateName), cancellationToken)
            : await target.ImportAsync(stateName, grainId, content.ToMemory(), cancellationToken);
        return isNew ? CopyOutcome.Copied : CopyOutcome.Skipped;
    }

    private async Task<bool> ExistsAsync(string key, CancellationToken cancellationToken) =>
        await connection.Keyspace.GetEntryAsync(key, cancellationToken) is not null;
}

/// <summary>The dry run of an application that has not moved yet. It needs no MultiDc.</summary>
internal sealed class StateChecker(FormerStorage source) : IStateCopier
{
    public async Task<CopyOutcome> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken) =>
        await source.ReadAsync<T>(stateName, grainId, cancellationToken) is null ? CopyOutcome.NotInSource : CopyOutcome.Copied;
}

/// <summary>What became of one state that was to be copied.</summary>
internal enum CopyOutcome
{
    Copied,
    Skipped,
    NotInSource,
}
