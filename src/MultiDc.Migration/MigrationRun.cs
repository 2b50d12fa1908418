using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Reminders;
using Orleans.Configuration;
using Orleans.Persistence;
using Orleans.Storage;

namespace MultiDc.Migration;

/// <summary>A state that a former storage has.</summary>
internal sealed record ListedState(GrainId Grain, DeclaredState State)
{
    public GrainStateId Id => new(Grain, State.Name);
}

/// <summary>What a listing works with.</summary>
/// <param name="Services">The silo's services.</param>
/// <param name="Name">The former storage.</param>
/// <param name="Serves">True for the states that it keeps. Several storages may share a database.</param>
/// <param name="Fail">Takes a record that belongs to no known state, and the reason.</param>
internal sealed record Source(IServiceProvider Services, string Name, Func<DeclaredState, bool> Serves, Action<string, string> Fail)
{
    public const string NoClass = "No grain class of this silo declares this state. Copy it with CopyGrainStateToMultiDcAsync<TState>, "
        + "or in a silo that has its class. Then, or if it is not needed, ignore this failure.";

    public string ServiceId => Services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;

    public IGrainStorage Storage => Services.GetRequiredKeyedService<IGrainStorage>(Name);
}

/// <summary>One migration: a pass that copies, and a pass that compares. Each lists the sources anew.</summary>
internal sealed class MigrationRun(IServiceProvider services, MigrationOptions options)
{
    private const int StatesPerReport = 1000;
    private const int ComparedAtOnce = 16;

    private readonly ConcurrentDictionary<string, string> failures = new();
    private readonly ConcurrentDictionary<string, string> sourceOfStorage = new();

    public async Task<MigrationReport> RunAsync(CancellationToken cancellationToken)
    {
        string[] listable = [.. NamesOf<RedisStorageOptions>().Union(NamesOf<AdoNetGrainStorageOptions>())];
        string[] named = [.. NamesOf<MultiDcStorageOptions>().Where(name => SourceOf(name) != name).Select(SourceOf).Distinct()];
        var sources = named is [] && options.DryRun ? listable : named;
        var tables = services.GetServices<IReminderTable>().Distinct().ToArray();
        var former = tables.LastOrDefault(static table => table is not MultiDcReminderTable);
        var movesReminders = former is not null && (options.DryRun || tables[^1] is MultiDcReminderTable);
        if (sources is [] && !movesReminders)
        {
            throw new InvalidOperationException(
                "There is nothing to move. Add the former storage under a new name, and a MultiDc storage with that name as CopyFrom.");
        }

        var ids = ListAsync(sources, options.DryRun ? "checking" : "copying", cancellationToken).Select(static one => one.Id);
        var copy = await services.CopyGrainsToMultiDcAsync(ids, options.DryRun, cancellationToken);
        copy.Failures.ToList().ForEach(failure => Fail($"{failure.State}", failure.Exception.Message));
        if (sources is not [] && failures.IsEmpty && copy.Counts == new GrainStateCopyResult(0, 0, 0))
        {
            var serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
            Fail(string.Join(", ", sources), $"No state was found. Check the database, and Orleans' ServiceId, which is '{serviceId}'.");
        }

        var reminders = movesReminders ? await MoveRemindersAsync(former!, former == tables[^1], cancellationToken) : [];
        var comparison = new Comparison(services, Fail);
        if (!options.DryRun)
        {
            ParallelOptions parallel = new() { MaxDegreeOfParallelism = ComparedAtOnce, CancellationToken = cancellationToken };
            await Parallel.ForEachAsync(ListAsync(sources, "comparing", cancellationToken), parallel, comparison.AddStateAsync);
            await Parallel.ForEachAsync(reminders, parallel, comparison.AddReminderAsync);
        }

        return new(options.DryRun)
        {
            States = copy.Counts,
            Reminders = reminders.Count,
            Equal = comparison.Equal,
            Changed = comparison.Changed,
            NotCompared = comparison.NotCompared,
            Failures = [.. failures.Select(static failure => $"{failure.Key}: {failure.Value}").Order(StringComparer.Ordinal)],
            NotMoved =
            [
                .. listable.Except(sources).Select(static name => $"storage '{name}', which no CopyFrom names"),
                .. former is null || movesReminders ? [] : (string[])["reminders, because UseMultiDcReminderService does not come last"],
            ],
        };
    }

    private async Task<IList<ReminderEntry>> MoveRemindersAsync(IReminderTable former, bool isStarted, CancellationToken cancellationToken)
    {
        await (!options.DryRun ? services.CopyRemindersToMultiDcAsync(cancellationToken)
            : isStarted ? Task.CompletedTask
            : former.StartAsync(cancellationToken));
        return (await former.ReadRows(0, 0, cancellationToken)).Reminders;
    }

    private bool Serves(string source, DeclaredState state)
    {
        if (SourceOf(state.Storage) == state.Storage && services.GetKeyedService<IGrainStorage>(state.Storage) is MultiDcGrainStorage)
        {
            Fail($"storage '{state.Storage}'", $"It has no CopyFrom, but the database of '{source}' has its states '{state.Name}'.");
        }

        return SourceOf(state.Storage) == source;
    }

    private void Fail(string what, string why) => failures.TryAdd(what, why);

    // A container cannot list the keys of its services, but named options have their names.
    private IEnumerable<string> NamesOf<TOptions>()
        where TOptions : class => services.GetServices<IConfigureOptions<TOptions>>()
            .Select(static one => one.GetType().GetProperty(nameof(ConfigureNamedOptions<>.Name))?.GetValue(one))
            .OfType<string>().Distinct().Where(name => services.GetKeyedService<IGrainStorage>(name) is not null);

    private string SourceOf(string storage) => sourceOfStorage.GetOrAdd(
        storage, name => services.OptionsOf<MultiDcStorageOptions>(name).CopyFrom is { Length: > 0 } former ? former : name);

    private async IAsyncEnumerable<ListedState> ListAsync(
        string[] sources, string pass, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var count = 0L;
        foreach (var name in sources)
        {
            var source = new Source(services, name, state => Serves(name, state), Fail);
            if (source.Storage is not (RedisGrainStorage or AdoNetGrainStorage))
            {
                Fail($"storage '{name}'", "Only Redis and ADO.NET can be listed. Give its states to CopyGrainsToMultiDcAsync.");
                continue;
            }

            await foreach (var state in source.Storage is RedisGrainStorage
                ? new RedisListing(source).ListAsync(cancellationToken)
                : new AdoNetListing(source, options.SpellKey).ListAsync(cancellationToken))
            {
                yield return state;
                if (++count % StatesPerReport == 0)
                {
                    options.Progress?.Invoke($"{pass}: {count} states so far");
                }
            }
        }

        options.Progress?.Invoke($"{pass}: {count} states in all");
    }
}
