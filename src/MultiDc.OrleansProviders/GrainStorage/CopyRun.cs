using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using Orleans.Configuration;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>One copy of many states. A state that fails does not hold up the others.</summary>
internal sealed partial class CopyRun(IServiceProvider services, bool isDryRun)
{
    private const int GrainsAtOnce = 16;

    private static readonly MethodInfo Copy = typeof(IStateCopier).GetMethod(nameof(IStateCopier.CopyAsync))!;

    private readonly DeclaredStates declared = new(services);
    private readonly ILogger logger = services.GetRequiredService<ILogger<CopyRun>>();
    private readonly ConcurrentDictionary<string, IStateCopier> copiers = new();
    private readonly ConcurrentQueue<GrainStateCopyFailure> failures = new();
    private readonly long[] counts = new long[Enum.GetValues<CopyOutcome>().Length];

    // For each storage, a state that its source lacks. Null once the source has had one.
    private readonly ConcurrentDictionary<string, GrainStateId?> missing = new();

    /// <summary>Takes the type and the storage of each state from its grain's class.</summary>
    public Task<GrainStateCopyReport> CopyDeclaredAsync(IAsyncEnumerable<GrainStateId> ids, CancellationToken cancellationToken) =>
        ForEachAsync(
            ids,
            async (id, stop) =>
            {
                var states = Find(id);
                foreach (var state in states)
                {
                    await TryAsync(new(id.Grain, state.Name), (_, _) => CopyDeclaredAsync(id, state, states, stop), stop)
                        .ConfigureAwait(false);
                }
            },
            cancellationToken);

    /// <summary>Copies states of a type that the caller names. If Orleans wraps that type, it copies the wrapper.</summary>
    public Task<GrainStateCopyReport> CopyTypedAsync(
        StateCopier copier, Type type, IAsyncEnumerable<GrainStateId> ids, CancellationToken cancellationToken) =>
        ForEachAsync(
            ids,
            async (id, stop) =>
            {
                var state = declared.Of(id.Grain)?.FirstOrDefault(
                    one => one.Seen == type && (one.Name == id.StateName || (one.IsJournal && id.StateName == "state")));
                var name = state?.Name ?? id.StateName!;
                var outcome = await CopyAsync(copier, state?.Stored ?? type, name, id.Grain, stop).ConfigureAwait(false);
                if (outcome == CopyOutcome.Conflict)
                {
                    // This method's callers rely on such a state being skipped and marked.
                    LogFailure(logger, id, "It was created in MultiDc without a copy. That state is kept, and counts as skipped.");
                    await copier.KeepAsync(name, id.Grain, stop).ConfigureAwait(false);
                    outcome = CopyOutcome.Skipped;
                }

                Count(outcome);
            },
            cancellationToken);

    private DeclaredState[] Find(GrainStateId id)
    {
        var all = declared.Of(id.Grain) ?? throw new InvalidOperationException(
            $"This silo has no grain class of the type '{id.Grain.Type}'. Copy the state in a silo that has it.");
        DeclaredState[] named = [.. all.Where(state => id.StateName is null || state.Name == id.StateName)];
        return named.Length > 0 ? named : throw new InvalidOperationException(
            "The grain's class declares no such state. Copy it with CopyGrainStateToMultiDcAsync<TState>, which takes the state's type.");
    }

    private async Task CopyDeclaredAsync(GrainStateId id, DeclaredState state, DeclaredState[] all, CancellationToken cancellationToken)
    {
        if (all.FirstOrDefault(other => other.Name == state.Name && ShareKeys(other.Storage, state.Storage)) is { } twin)
        {
            throw new InvalidOperationException(
                $"The grain has a state of this name in the storages '{state.Storage}' and '{twin.Storage}'. "
                + "In MultiDc, give one of them another Application, or the two states are one.");
        }

        var copier = copiers.GetOrAdd(state.Storage, CopierOf);
        var outcome = await CopyAsync(copier, state.Stored, state.Name, id.Grain, cancellationToken).ConfigureAwait(false);
        if (outcome == CopyOutcome.NotInSource)
        {
            missing.TryAdd(state.Storage, new(id.Grain, state.Name));
        }
        else
        {
            missing[state.Storage] = null;
        }

        if (outcome == CopyOutcome.Conflict)
        {
            throw new InvalidOperationException(((StateCopier)copier).DescribeConflict(state.Name, id.Grain));
        }

        Count(outcome);
    }

    private bool ShareKeys(string storage, string other) => storage != other && PlaceOf(storage) == PlaceOf(other);

    private (string?, string, object?, string?) PlaceOf(string storage)
    {
        var options = services.OptionsOf<MultiDcStorageOptions>(storage);
        var application = new ProviderConnection(services, options).Application;
        return (application, options.Keyspace, options.ServiceKey, options.ConnectionString ?? options.ConnectionName);
    }

    private IStateCopier CopierOf(string name)
    {
        var options = services.OptionsOf<MultiDcStorageOptions>(name);
        return services.GetKeyedService<IGrainStorage>(name) switch
        {
            MultiDcGrainStorage target when options.CopyFrom is { Length: > 0 } former =>
                new StateCopier(services, former, target, options) { IsDryRun = isDryRun },
            { } source and not MultiDcGrainStorage when isDryRun => new StateChecker(new(services, source, DefaultSerializerOf(name))),
            _ => throw new InvalidOperationException(
                $"The state's storage '{name}' is not a MultiDc storage with CopyFrom. Make it one, or keep its former provider."),
        };
    }

    private StateSerializer DefaultSerializerOf(string name)
    {
        var serializer = services.GetKeyedService<IGrainStorageSerializer>(name) ?? services.GetRequiredService<IGrainStorageSerializer>();
        return StateSerializer.For(services, new() { GrainStorageSerializer = serializer });
    }

    private static Task<CopyOutcome> CopyAsync(IStateCopier copier, Type type, string name, GrainId grain, CancellationToken stop) =>
        (Task<CopyOutcome>)Copy.MakeGenericMethod(type).Invoke(copier, [name, grain, stop])!;

    private void Count(CopyOutcome outcome) => Interlocked.Increment(ref counts[(int)outcome]);

    private async Task<GrainStateCopyReport> ForEachAsync(
        IAsyncEnumerable<GrainStateId> ids, Func<GrainStateId, CancellationToken, Task> copy, CancellationToken cancellationToken)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = GrainsAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(ids, parallel, (id, stop) => TryAsync(id, copy, stop)).ConfigureAwait(false);
        foreach (var (storage, id) in missing.Where(static pair => pair.Value is not null))
        {
            Fail(id!, new InvalidOperationException(
                $"None of the listed states of storage '{storage}' was found in its source. Check Orleans' ServiceId, which is "
                + $"'{services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId}', and the former storage's options. "
                + "If all these states were cleared or never written, leave them out of the list."));
        }

        return new(
            new(counts[(int)CopyOutcome.Copied], counts[(int)CopyOutcome.Skipped], counts[(int)CopyOutcome.NotInSource]), [.. failures],
            isDryRun);
    }

    // If MultiDc is away or a right is missing, all other states would fail too.
    private async ValueTask TryAsync(GrainStateId id, Func<GrainStateId, CancellationToken, Task> copy, CancellationToken stop)
    {
        try
        {
            await copy(id, stop).ConfigureAwait(false);
        }
        catch (Exception exception) when (!stop.IsCancellationRequested
            && exception is not MultiDcRejectedException { Reason: not RejectionReason.InvalidArgument })
        {
            Fail(id, exception);
        }
    }

    private void Fail(GrainStateId id, Exception exception)
    {
        failures.Enqueue(new(id, exception));
        LogFailure(logger, id, exception.Message);
    }

    [LoggerMessage(6340, LogLevel.Warning, "The state {State} cannot be copied to MultiDc: {Reason}")]
    private static partial void LogFailure(ILogger logger, GrainStateId state, string reason);
}
