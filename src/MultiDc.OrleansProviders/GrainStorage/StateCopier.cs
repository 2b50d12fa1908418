using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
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
    private readonly FormerStorage source = new(
        services, services.GetRequiredKeyedService<IGrainStorage>(from),
        StateSerializer.For(services, options));

    public bool IsDryRun { get; init; }

    public async Task<CopyOutcome> CopyAsync<T>(string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        var (key, mark) = (connection.Keys.State(grainId, stateName), connection.Keys.CopyMark(grainId, stateName));
        if (await ExistsAsync(mark, cancellationToken))
        {
            return CopyOutcome.Skipped;
        }

        if (await source.ReadAsync<T>(stateName, grainId, cancellationToken) is not { } content)
        {
            return CopyOutcome.NotInSource;
        }

        for (var attempt = 0; attempt < StateStore.MaxReadAttempts; attempt++)
        {
            var replaceable = await target.FindReplaceableAsync<T>(key, cancellationToken);
            if (replaceable is { } etag
                && (IsDryRun || await target.ImportAsync(stateName, grainId, etag, content.ToMemory(), cancellationToken)))
            {
                return CopyOutcome.Copied;
            }

            // A grain may have copied the state meanwhile.
            if (await ExistsAsync(mark, cancellationToken))
            {
                return CopyOutcome.Skipped;
            }

            if (replaceable is null)
            {
                return CopyOutcome.Conflict;
            }
        }

        throw StateStore.KeepsChanging(key);
    }

    /// <summary>Settles a conflict for the state in MultiDc.</summary>
    public Task KeepAsync(string stateName, GrainId grainId, CancellationToken cancellationToken) =>
        connection.Keyspace.BatchAsync([], [MultiDcGrainStorage.Mark(connection.Keys.CopyMark(grainId, stateName))], cancellationToken);

    public string DescribeConflict(string stateName, GrainId grainId) =>
        $"The storage '{from}' has this state, but it was also created in MultiDc without a copy, perhaps under a wrong ServiceId. "
        + $"To take the former state, stop the grain's requests, delete the key '{connection.Keys.State(grainId, stateName)}' of keyspace "
        + $"'{options.Keyspace}', restart the silos, and copy again. "
        + $"To keep MultiDc's, put the value 1: at '{connection.Keys.CopyMark(grainId, stateName)}'.";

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

    /// <summary>Both storages have the state, and that in MultiDc does not come from a copy.</summary>
    Conflict,
}
