using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Storage;

namespace MultiDc.OrleansProviders;

/// <summary>How many states a copy has found of each kind.</summary>
/// <param name="Copied">States that were copied now.</param>
/// <param name="Skipped">States that were copied before, or that a grain has written or cleared in MultiDc.</param>
/// <param name="NotInSource">States that the former storage does not have. If all are, check the state's name and the ids.</param>
public sealed record GrainStateCopyResult(long Copied, long Skipped, long NotInSource);

/// <summary>
/// Copies the state of grains that nobody activates. <see cref="MultiDcStorageOptions.CopyFrom"/> copies that of the others.
/// </summary>
public static class GrainStateCopy
{
    private const int GrainsAtOnce = 16;

    /// <summary>
    /// Copies one state of each grain into MultiDc, without activating the grains. It never overwrites a state, and never copies one twice.
    /// So it is safe to repeat, also after an exception, and to run while silos with <see cref="MultiDcStorageOptions.CopyFrom"/> serve.
    /// </summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="services">The services of a silo that has started, and has both storages.</param>
    /// <param name="from">The name of the former storage. It is only read.</param>
    /// <param name="to">The name of a MultiDc storage. The default storage is named <c>Default</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>. For <c>Grain&lt;TState&gt;</c> it is <c>state</c>.</param>
    /// <param name="grains">The grains. A grain storage cannot list them.</param>
    /// <param name="cancellationToken">Stops the copy.</param>
    /// <exception cref="ArgumentException">One of the storages does not exist.</exception>
    public static async Task<GrainStateCopyResult> CopyGrainStateToMultiDcAsync<TState>(
        this IServiceProvider services, string from, string to, string stateName, IAsyncEnumerable<GrainId> grains,
        CancellationToken cancellationToken = default)
    {
        var target = services.GetKeyedService<IGrainStorage>(to) as MultiDcGrainStorage ?? throw new ArgumentException(
            $"No MultiDc grain storage is named '{to}'. Add it with AddMultiDcGrainStorage. The default one is 'Default'.", nameof(to));
        if (services.GetKeyedService<IGrainStorage>(from) is not { } source || source == target)
        {
            throw new ArgumentException(
                $"No other grain storage is named '{from}'. Add the former provider under this name.", nameof(from));
        }

        var copier = new StateCopier(services, from, target, services.OptionsOf<MultiDcStorageOptions>(to));
        var counts = new long[Enum.GetValues<CopyOutcome>().Length];
        await Parallel.ForEachAsync(
            grains,
            new ParallelOptions { MaxDegreeOfParallelism = GrainsAtOnce, CancellationToken = cancellationToken },
            async (grain, stop) =>
            {
                var outcome = await copier.CopyAsync<TState>(stateName, grain, stop).ConfigureAwait(false);
                Interlocked.Increment(ref counts[(int)outcome]);
            }).ConfigureAwait(false);
        return new(counts[(int)CopyOutcome.Copied], counts[(int)CopyOutcome.Skipped], counts[(int)CopyOutcome.NotInSource]);
    }

    /// <inheritdoc
    ///     cref="CopyGrainStateToMultiDcAsync{T}(IServiceProvider, string, string, string, IAsyncEnumerable{GrainId}, CancellationToken)"/>
    public static Task<GrainStateCopyResult> CopyGrainStateToMultiDcAsync<TState>(
        this IServiceProvider services, string from, string to, string stateName, IEnumerable<GrainId> grains,
        CancellationToken cancellationToken = default) =>
        services.CopyGrainStateToMultiDcAsync<TState>(from, to, stateName, grains.ToAsyncEnumerable(), cancellationToken);
}
