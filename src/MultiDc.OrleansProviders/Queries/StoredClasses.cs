using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Fingerprints;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Newtonsoft.Json;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>A grain storage, as queries use it.</summary>
internal sealed class QueriedStorage(IServiceProvider services, MultiDcGrainStorage storage)
{
    private readonly ProviderConnection connection = new(services, storage.Options) { Queue = QueueKind.Queries };

    public MultiDcGrainStorage Storage => storage;

    public ApplicationKeys Keys => connection.Keys;

    public KeyspaceShards Shards => field ??= new(connection.Keyspace);

    public StateScans Scans => field ??= new(connection.Client, storage.Options.Keyspace, Keys);
}

/// <summary>One state of a grain class, and where it is stored.</summary>
internal sealed record StoredClass(QueriedStorage Storage, StateClass States, Type Grain, Type State);

/// <summary>The states of a grain class in one storage.</summary>
/// <param name="Storage">The storage.</param>
/// <param name="BlankTests">By the name of a transactional state, tells whether its key only has the record that a read leaves.</param>
internal sealed record ListedStorage(QueriedStorage Storage, Dictionary<string, Func<string, CancellationToken, Task<bool>>> BlankTests);

/// <summary>Finds where the states of a grain class are stored, and refuses those for which a query could not be exact.</summary>
internal sealed class StoredClasses(IServiceProvider services)
{
    private readonly ConcurrentDictionary<MultiDcGrainStorage, QueriedStorage> storages = new();

    private DeclaredStates Declared => field ??= new(services);

    /// <exception cref="InvalidOperationException">The type is no grain class.</exception>
    public GrainType TypeOf(Type grain)
    {
        if (grain.IsAbstract || !typeof(IAddressable).IsAssignableFrom(grain))
        {
            throw new InvalidOperationException(
                $"{grain.Name} is not a grain class. Name the class that implements the grain, not its interface or an abstract class.");
        }

        return services.GetRequiredService<GrainTypeResolver>().GetGrainType(grain);
    }

    /// <summary>The storages of all states of a class.</summary>
    /// <exception cref="InvalidOperationException">The class has no state, or one that cannot be listed.</exception>
    public ListedStorage[] FindStorages(Type grain)
    {
        var states = Declared.Of(grain);
        if (states.Length == 0)
        {
            throw new InvalidOperationException(
                $"{grain.Name} declares no stored state. Queries need a [PersistentState] parameter or the base class Grain<TState>.");
        }

        return
        [
            .. from state in states
               group state by StorageOf(grain, state) into same
               let transactional = same.Where(static state => OrleansTypes.IsTransactionalState(state.Stored))
                   .DistinctBy(static one => one.Name)
               select new ListedStorage(same.Key, transactional.ToDictionary(static one => one.Name, one => BlankTestOf(same.Key, one))),
        ];
    }

    public IndexFingerprint FingerprintOf(StoredClass stored, Delegate selector)
    {
        var parts = services.GetRequiredService<IOptions<TypeManifestOptions>>().Value.Serializers.Concat(Declared.AllClasses.Values);
        var code = new ApplicationCode(
            [stored.Grain.Assembly, stored.State.Assembly, selector.Method.Module.Assembly], parts.Select(static type => type.Assembly));
        var settings = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        var serializer = stored.Storage.Storage.Options.GrainStorageSerializer;
        return IndexFingerprint.Of(code, stored.State, selector, serializer, settings, JsonConvert.DefaultSettings?.Invoke());
    }

    /// <exception cref="InvalidOperationException">The class has no such state, or several, or one that cannot be queried.</exception>
    public StoredClass FindState<TGrain, TState>(string? name)
    {
        var grain = typeof(TGrain);
        var type = TypeOf(grain);
        var all = Declared.Of(grain);
        var found = Array.FindAll(all, state => state.Seen == typeof(TState) && (name is null || state.Name == name));
        if (found is not [var state])
        {
            var wanted = name is null ? $"of type {typeof(TState).Name}" : $"'{name}' of type {typeof(TState).Name}";
            var declared = all.Length == 0 ? "none" : string.Join(", ", all.Select(static one => $"'{one.Name}' ({one.Seen.Name})"));
            throw new InvalidOperationException(found.Length == 0
                ? $"{grain.Name} has no state {wanted}. Its states are: {declared}."
                : $"{grain.Name} has several states {wanted}, so specify stateName. Its states are: {declared}.");
        }

        if (state.Stored != state.Seen || state.IsJournal)
        {
            throw new InvalidOperationException(
                $"The state '{state.Name}' of {grain.Name} is {(state.IsJournal ? "journaled" : "transactional")}, so its stored form can "
                + "be neither scanned nor indexed. Use ListAsync, and call the grains.");
        }

        var storage = StorageOf(grain, state);
        var states = new StateClass(storage.Keys, type, state.Name, content => storage.Storage.Deserialize<TState>(content)!)
        {
            HasSiblings = all.Length > 1,
        };
        return new(storage, states, grain, typeof(TState));
    }

    private static Func<string, CancellationToken, Task<bool>> BlankTestOf(QueriedStorage storage, DeclaredState state) =>
        typeof(StoredClasses).GetMethod(nameof(IsBlankAsync), BindingFlags.NonPublic | BindingFlags.Static)!.MakeGenericMethod(state.Stored)
            .CreateDelegate<Func<string, CancellationToken, Task<bool>>>(storage.Storage);

    private static async Task<bool> IsBlankAsync<T>(MultiDcGrainStorage storage, string key, CancellationToken cancellationToken) =>
        await storage.FindReplaceableAsync<T>(key, cancellationToken).ConfigureAwait(false) is not null;

    private QueriedStorage StorageOf(Type grain, DeclaredState state)
    {
        if (services.GetKeyedService<IGrainStorage>(state.Storage) is not MultiDcGrainStorage storage)
        {
            throw new InvalidOperationException(
                $"The state '{state.Name}' of {grain.Name} cannot be queried, because its storage '{state.Storage}' is not a MultiDc "
                + "grain storage.");
        }

        if (storage.IsCopying)
        {
            throw new InvalidOperationException(
                $"The state '{state.Name}' of {grain.Name} cannot be queried while its storage '{state.Storage}' has CopyFrom, because "
                + "some states may not have been copied yet. Finish the migration, and remove that option.");
        }

        return storages.GetOrAdd(storage, key => new(services, key));
    }
}
