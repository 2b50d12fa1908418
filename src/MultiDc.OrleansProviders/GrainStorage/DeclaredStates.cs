using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>A state of a grain class.</summary>
/// <param name="Storage">The name of its storage.</param>
/// <param name="Name">Its name in the storage.</param>
/// <param name="Seen">The type that the grain sees.</param>
/// <param name="Stored">The type that the storage gets. Journals and transactions wrap the other.</param>
/// <param name="IsJournal">True for that of a <c>JournaledGrain</c>.</param>
internal sealed record DeclaredState(string Storage, string Name, Type Seen, Type Stored, bool IsJournal = false);

/// <summary>
/// Finds the states of grains from their classes. It knows Orleans' packages for journals, transactions and streams by the names of their
/// types, so that applications need not have them.
/// </summary>
internal sealed class DeclaredStates(IServiceProvider services)
{
    private readonly GrainClassMap classes = services.GetRequiredService<GrainClassMap>();
    private readonly ConcurrentDictionary<Type, DeclaredState[]> known = new();

    /// <summary>Null if this silo has no class for the grain.</summary>
    public DeclaredState[]? Of(GrainId grain) =>
        classes.TryGetGrainClass(grain.Type, out var type) ? Of(type, grain) : null;

    public DeclaredState[] Of(Type type, GrainId grain) =>
        type.FullName == "Orleans.Streams.PubSubRendezvousGrain" ? [OfStream(type, grain)] : Of(type);

    /// <summary>All classes of this silo. Orleans' own map throws for a generic type without its arguments.</summary>
    public IReadOnlyDictionary<GrainType, Type> AllClasses => field ??= services.GetRequiredService<IOptions<GrainTypeOptions>>()
        .Value.Classes.ToDictionary(services.GetRequiredService<GrainTypeResolver>().GetGrainType);

    public DeclaredState[] Of(Type grain) => known.GetOrAdd(grain, key => [.. OfConstructors(key).Concat(OfBaseClasses(key)).Distinct()]);

    /// <summary>True if the class has a journal that no grain storage gets.</summary>
    public bool HasOwnStorage(Type grain) => (OrleansTypes.IsJournaled(grain) && !Of(grain).Any(static state => state.IsJournal))
        || grain.GetConstructors().SelectMany(static one => one.GetParameters()).Select(static parameter => parameter.ParameterType)
            .Append(grain.BaseType).Any(static type => type?.Namespace == "Orleans.Journaling");

    // A storage with the name of the stream provider comes first.
    private DeclaredState OfStream(Type type, GrainId grain)
    {
        var provider = $"{grain.Key}".Split('/')[0];
        var storage = services.GetKeyedService<IGrainStorage>(provider) is null ? ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME : provider;
        var state = Beside(type, "Orleans.Streams.PubSubGrainState");
        return new(storage, type.Name, state, state);
    }

    private static IEnumerable<DeclaredState> OfConstructors(Type type) =>
        from parameter in type.GetConstructors().SelectMany(static constructor => constructor.GetParameters())
        where parameter.ParameterType.IsGenericType
        from attribute in parameter.GetCustomAttributes()
        let state = OfParameter(parameter, attribute)
        where state is not null
        select state;

    private static DeclaredState? OfParameter(ParameterInfo parameter, Attribute attribute)
    {
        var seen = parameter.ParameterType.GenericTypeArguments[0];
        if (attribute is IPersistentStateConfiguration plain)
        {
            return new(OrDefault(plain.StorageName), string.IsNullOrEmpty(plain.StateName) ? parameter.Name! : plain.StateName, seen, seen);
        }

        if (attribute.GetType().GetInterface("Orleans.Transactions.Abstractions.ITransactionalStateConfiguration") is not { } contract)
        {
            return null;
        }

        string? Get(string property) => (string?)contract.GetProperty(property)!.GetValue(attribute);
        var stored = Beside(contract, "Orleans.Transactions.TransactionalStateRecord`1").MakeGenericType(seen);
        return new(OrDefault(Get("StorageName")), Get("StateName")!, seen, stored);
    }

    private IEnumerable<DeclaredState> OfBaseClasses(Type type)
    {
        var storage = OrDefault(type.GetCustomAttributes<StorageProviderAttribute>().FirstOrDefault()?.ProviderName);
        for (var parent = type.BaseType; parent is not null; parent = parent.BaseType)
        {
            var definition = parent.IsGenericType ? parent.GetGenericTypeDefinition() : parent;
            if (definition == typeof(Grain<>))
            {
                yield return new(storage, "state", parent.GenericTypeArguments[0], parent.GenericTypeArguments[0]);
            }
            else if (definition.FullName == "Orleans.EventSourcing.JournaledGrain`2" && JournalOf(type, parent) is { } stored)
            {
                yield return new(storage, type.FullName!, parent.GenericTypeArguments[0], stored, IsJournal: true);
            }
        }
    }

    // Null if the grain or another provider stores the journal in a way of its own.
    private Type? JournalOf(Type type, Type journaled)
    {
        var contract = Beside(journaled, "Orleans.EventSourcing.ILogViewAdaptorFactory");
        var provider = type.GetCustomAttributes<LogConsistencyProviderAttribute>().FirstOrDefault() is { } named
            ? services.GetRequiredKeyedService(contract, named.ProviderName)
            : services.GetService(contract);
        return provider?.GetType().Namespace switch
        {
            null when provider is not null => null,
            null or "Orleans.EventSourcing.StateStorage" => Beside(journaled, "Orleans.EventSourcing.StateStorage.GrainStateWithMetaData`1")
                .MakeGenericType(journaled.GenericTypeArguments[0]),
            "Orleans.EventSourcing.LogStorage" => Beside(journaled, "Orleans.EventSourcing.LogStorage.LogStateWithMetaData`1")
                .MakeGenericType(journaled.GenericTypeArguments[1]),
            _ => null,
        };
    }

    private static Type Beside(Type type, string name) => type.Assembly.GetType(name, throwOnError: true)!;

    private static string OrDefault(string? storage) =>
        string.IsNullOrWhiteSpace(storage) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : storage;
}
