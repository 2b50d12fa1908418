using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>A <see cref="GrainIndex{TGrain, TState, TValue}"/> without its type arguments.</summary>
internal interface IDeclaredIndex
{
    string Id { get; }

    Delegate Selector { get; }

    /// <exception cref="InvalidOperationException">The state cannot be indexed.</exception>
    StoredClass Resolve(StoredClasses classes);

    IndexValue? Select(object state);
}

/// <summary>All indexes of one state of a grain class.</summary>
internal sealed class StateIndexes(AddedIndex[] indexes)
{
    private volatile Maintained? maintained;

    /// <summary>
    /// The writer that the activation keeps. Without an activation, or after a move to another copy, a new one that knows no former entry.
    /// Null if no index can be maintained.
    /// </summary>
    public IndexWriter? WriterOf(GrainId grain, IGrainContext? activation)
    {
        var current = FindMaintained();
        if (current.Definitions.Length == 0)
        {
            return null;
        }

        var writers = activation?.GetComponent<Writers>();
        if (writers is null)
        {
            writers = [];
            activation?.SetComponent(writers);
        }

        if (!writers.TryGetValue(this, out var writer) || writer.Indexes != current.Definitions)
        {
            writers[this] = writer = new(current.Definitions, current.Tracked, ApplicationKeys.TagOf(grain));
        }

        return writer;
    }

    private Maintained FindMaintained()
    {
        var moves = indexes.Sum(static index => index.Current.Number);
        if (maintained is { } known && known.Moves == moves)
        {
            return known;
        }

        var definitions = indexes.Select(static index => index.Current).Where(static copy => copy.Refusal is null)
            .Select(static copy => copy.Definition).ToArray();
        return maintained = new(moves, definitions, Array.ConvertAll(definitions, static index => index.Tracked));
    }

    private sealed record Maintained(int Moves, IndexDefinition[] Definitions, TrackedIndex[] Tracked);

    private sealed class Writers : Dictionary<StateIndexes, IndexWriter>;
}

/// <summary>The indexes of this silo. They are resolved at first use, because that needs the grain storages, which need this.</summary>
internal sealed class GrainIndexes
{
    private readonly IServiceProvider services;
    private readonly Lazy<AddedIndex[]> all;
    private readonly Lazy<Dictionary<StateOfType, StateIndexes>> byState;

    public GrainIndexes(IServiceProvider services, IEnumerable<IDeclaredIndex> declared)
    {
        this.services = services;
        Classes = new(services);
        all = new(() => Resolve([.. declared.Distinct()]));
        byState = new(() => All.GroupBy(StateOf)
            .ToDictionary(static group => group.Key, static group => new StateIndexes([.. group])));
    }

    public StoredClasses Classes { get; }

    /// <exception cref="OrleansConfigurationException">An index is not valid.</exception>
    public IReadOnlyList<AddedIndex> All => all.Value;

    /// <summary>Null if the state has no index.</summary>
    public StateIndexes? Find(MultiDcGrainStorage storage, GrainType type, string stateName) =>
        byState.Value is { Count: > 0 } indexes ? indexes.GetValueOrDefault(new(storage, type, stateName)) : null;

    /// <exception cref="InvalidOperationException">This silo has not added the index.</exception>
    public AddedIndex Get(IDeclaredIndex index) =>
        All.FirstOrDefault(added => added.Declared.Id == index.Id && added.Declared.GetType() == index.GetType())
        ?? throw new InvalidOperationException(
            $"This silo has no index '{index.Id}' of these types. Add it with silo.AddMultiDcGrainIndex(index).");

    private static StateOfType StateOf(AddedIndex index) =>
        new(index.Storage.Storage, index.Definition.States.Type, index.Definition.States.Name);

    private static OrleansConfigurationException Invalid(IDeclaredIndex index, string why) =>
        new($"The grain index '{index.Id}' is not valid. {why}");

    private AddedIndex[] Resolve(IDeclaredIndex[] declared)
    {
        List<AddedIndex> added = [];
        foreach (var index in declared)
        {
            var next = Resolve(index);
            if (added.Exists(other => other.Declared.Id == index.Id))
            {
                throw Invalid(index, "Another index has the same name and version. Add each index once, with a name of its own.");
            }

            if (added.Count(other => StateOf(other) == StateOf(next)) == TrackedIndex.MaxOfBatch)
            {
                throw Invalid(index, $"A state can have at most {TrackedIndex.MaxOfBatch} indexes.");
            }

            if (added.Count(other => other.Storage.Storage.Options.Keyspace == next.Storage.Storage.Options.Keyspace)
                == TrackedIndex.MaxOfShard)
            {
                throw Invalid(index, $"A keyspace can have at most {TrackedIndex.MaxOfShard} indexes.");
            }

            added.Add(next);
        }

        return [.. added];
    }

    private AddedIndex Resolve(IDeclaredIndex index)
    {
        try
        {
            var stored = index.Resolve(Classes);
            var fingerprint = Classes.FingerprintOf(stored, index.Selector);
            return new(index, stored, fingerprint, services.GetRequiredService<ILogger<IndexLifecycle>>());
        }
        catch (InvalidOperationException exception)
        {
            throw Invalid(index, exception.Message);
        }
    }

    private readonly record struct StateOfType(MultiDcGrainStorage Storage, GrainType Type, string Name);
}
