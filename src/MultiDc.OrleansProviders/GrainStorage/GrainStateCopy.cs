using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Storage;

namespace MultiDc.OrleansProviders;

/// <summary>How many states a copy has found of each kind.</summary>
/// <param name="Copied">States that were copied now.</param>
/// <param name="Skipped">States that were copied before, or cleared in MultiDc. The typed copy adds those created there.</param>
/// <param name="NotInSource">States that the former storage does not have. If all are, check the state's name and the ids.</param>
public sealed record GrainStateCopyResult(long Copied, long Skipped, long NotInSource);

/// <summary>
/// Copies the state of grains that nobody activates. <see cref="MultiDcStorageOptions.CopyFrom"/> copies that of the others.
/// </summary>
public static class GrainStateCopy
{
    /// <summary>
    /// Copies states into MultiDc without activating their grains: plain, journaled and transactional ones, and the subscriptions of
    /// streams. A grain's class tells each state's type and storage, whose <see cref="MultiDcStorageOptions.CopyFrom"/> is the source.
    /// It never overwrites a state, and never copies one twice. So it is safe to repeat, and to run while grains write.
    /// </summary>
    /// <param name="services">The services of a silo that has started.</param>
    /// <param name="states">The states. A grain storage cannot list them.</param>
    /// <param name="dryRun">Reads and checks each state, and writes nothing. That also works in a silo that has no MultiDc yet.</param>
    /// <param name="cancellationToken">Stops the copy.</param>
    /// <returns>The counts and the failures. Keep the former storages until there are no failures.</returns>
    /// <exception cref="Client.MultiDcRejectedException">MultiDc is away, or a keyspace or right is missing.</exception>
    public static Task<GrainStateCopyReport> CopyGrainsToMultiDcAsync(
        this IServiceProvider services, IAsyncEnumerable<GrainStateId> states, bool dryRun = false,
        CancellationToken cancellationToken = default) =>
        new CopyRun(services, dryRun).CopyDeclaredAsync(states, cancellationToken);

    /// <summary>
    /// Copies one state of each grain into MultiDc, without activating the grains. It never overwrites a state, and never copies one twice.
    /// So it is safe to repeat, also after an exception, and to run while silos with <see cref="MultiDcStorageOptions.CopyFrom"/> serve.
    /// If states fail, it logs each, copies the others, and then throws the first exception.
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
        var ids = grains.Select(grain => new GrainStateId(grain, stateName));
        var report = await new CopyRun(services, isDryRun: false).CopyTypedAsync(copier, typeof(TState), ids, cancellationToken)
            .ConfigureAwait(false);
        if (report.Failures is [var first, ..])
        {
            ExceptionDispatchInfo.Throw(first.Exception);
        }

        return report.Counts;
    }

    /// <inheritdoc
    ///     cref="CopyGrainStateToMultiDcAsync{T}(IServiceProvider, string, string, string, IAsyncEnumerable{GrainId}, CancellationToken)"/>
    public static Task<GrainStateCopyResult> CopyGrainStateToMultiDcAsync<TState>(
        this IServiceProvider services, string from, string to, string stateName, IEnumerable<GrainId> grains,
        CancellationToken cancellationToken = default) =>
        services.CopyGrainStateToMultiDcAsync<TState>(from, to, stateName, grains.ToAsyncEnumerable(), cancellationToken);
}
