using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.OrleansInternals;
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

/// <summary>Finds the states of grains from their classes.</summary>
internal sealed class DeclaredStates(IServiceProvider services)
{
    private readonly GrainClassMap classes = services.GetRequiredService<GrainClassMap>();
    private readonly ConcurrentDictionary<Type, DeclaredState[]> known = new();

    /// <summary>Null if this silo has no class for the grain.</summary>
    public DeclaredState[]? Of(GrainId grain) =>
        classes.TryGetGrainClass(grain.Type, out var type) ? Of(type, grain) : null;

    public DeclaredState[] Of(Type type, GrainId grain) => OrleansStreaming.PubSubGrain.Is(type) ? [OfStream(type, grain)] : Of(type);

    /// <summary>All classes of this silo. Orleans' own map throws for a generic type without its arguments.</summary>
    public IReadOnlyDictionary<GrainType, Type> AllClasses => field ??= services.GetRequiredService<IOptions<GrainTypeOptions>>()
        .Value.Classes.ToDictionary(services.GetRequiredService<GrainTypeResolver>().GetGrainType);

    public DeclaredState[] Of(Type grain) => known.GetOrAdd(grain, key => [.. OfConstructors(key).Concat(OfBaseClasses(key)).Distinct()]);

    /// <summary>True if the class has a journal that no grain storage gets.</summary>
    public bool HasOwnStorage(Type grain) => (OrleansTypes.IsJournaled(grain) && !Of(grain).Any(static state => state.IsJournal))
        || grain.GetConstructors().SelectMany(static one => one.GetParameters()).Select(static parameter => parameter.ParameterType)
            .Append(grain.BaseType).Any(OrleansTypes.IsOfDurableState);

    // A storage with the name of the stream provider comes first.
    private DeclaredState OfStream(Type type, GrainId grain)
    {
        var provider = $"{grain.Key}".Split('/')[0];
        var storage = services.GetKeyedService<IGrainStorage>(provider) is null ? ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME : provider;
        var state = OrleansStreaming.PubSubState.Type;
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

        if (!attribute.GetType().GetInterfaces().Any(OrleansTransactions.Configuration.Is))
        {
            return null;
        }

        var storage = OrDefault(OrleansTransactions.StorageName.Get<string?>(attribute));
        var stored = OrleansTransactions.Record.Type.MakeGenericType(seen);
        return new(storage, OrleansTransactions.StateName.Get<string>(attribute), seen, stored);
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
            else if (OrleansJournals.JournaledGrain.Is(parent) && JournalOf(type, parent) is { } stored)
            {
                yield return new(storage, type.FullName!, parent.GenericTypeArguments[0], stored, IsJournal: true);
            }
        }
    }

    // Null if the grain or another provider stores the journal in a way of its own.
    private Type? JournalOf(Type type, Type journaled)
    {
        var contract = OrleansJournals.Provider.Type;
        var provider = type.GetCustomAttributes<LogConsistencyProviderAttribute>().FirstOrDefault() is { } named
            ? services.GetKeyedService(contract, named.ProviderName)
            : services.GetService(contract);
        return OrleansJournals.StoredTypeOf(journaled, provider);
    }

    private static string OrDefault(string? storage) =>
        string.IsNullOrWhiteSpace(storage) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : storage;
}
