using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using Orleans.Providers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>An application in a keyspace, and this silo's types that have state or reminders there.</summary>
internal sealed record StoredPlace(MultiDcProviderOptions Options, OwnTypes Types);

/// <summary>Finds where in MultiDc the application's classes keep their state and reminders.</summary>
internal sealed class StoredPlaces(IServiceProvider services)
{
    private readonly DeclaredStates states = new(services);
    private readonly MultiDcGlobalGrainOptions marks = services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value;
    private readonly ProviderValidator[] storages =
    [
        .. services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>()
            .Where(static provider => provider.Options is MultiDcStorageOptions),
    ];

    public IEnumerable<StoredPlace> Find()
    {
        var uses =
            from grain in states.AllClasses
            where GlobalTypes.IsOfApplication(grain.Value)
            from options in PlacesOf(grain.Value)
            select new Use($"{grain.Key}", GlobalTypes.NeedsOneActivation(grain.Value, marks), options);
        return uses.GroupBy(use => IdentityOf(use.Options)).Select(static place => new StoredPlace(
            place.First().Options,
            new([], NamesOf(place.Where(static use => use.IsUnmarked)), NamesOf(place.Where(static use => !use.IsUnmarked)))));
    }

    /// <summary>Every keyspace of the silo's storages and reminders, with the types that it has apart from the given ones.</summary>
    public SortedDictionary<string, string[]> FindTypesByKeyspace(string[] except)
    {
        var types = Find().ToLookup(static place => place.Options.Keyspace, static place => place.Types.Unmarked.Union(place.Types.Marked));
        var keyspaces = storages.Select(static provider => provider.Options.Keyspace).ToHashSet();
        if (services.GetService<IReminderTable>() is MultiDcReminderTable)
        {
            keyspaces.Add(services.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName).Keyspace);
        }

        return new(
            keyspaces.ToDictionary(static name => name, name => types[name].SelectMany(static names => names).Except(except).ToArray()),
            StringComparer.Ordinal);
    }

    private static string[] NamesOf(IEnumerable<Use> uses) =>
        [.. uses.Select(static use => use.Type).Distinct().Order(StringComparer.Ordinal)];

    private IEnumerable<MultiDcProviderOptions> PlacesOf(Type grain)
    {
        var names = states.Of(grain).Select(static state => state.Storage)
            .Concat(grain.GetConstructors().SelectMany(static one => one.GetParameters()).SelectMany(StoragesOf));
        foreach (var storage in names.Select(FindStorage).OfType<MultiDcProviderOptions>())
        {
            yield return storage;
        }

        if (grain.IsAssignableTo(typeof(IRemindable)) && services.GetService<IReminderTable>() is MultiDcReminderTable)
        {
            var reminders = services.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName);
            yield return reminders;

            // Other clusters look for rivals beside the default storage, where the leases and switches are.
            var storage = FindStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME);
            if (storage is not null && ApplicationOf(storage) == ApplicationOf(reminders))
            {
                yield return storage;
            }
        }
    }

    // With these services, a class can create states that it does not declare.
    private IEnumerable<string> StoragesOf(ParameterInfo parameter)
    {
        if (parameter.ParameterType == typeof(IGrainStorage))
        {
            var name = parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key as string;
            return [name ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME];
        }

        if (parameter.ParameterType != typeof(IPersistentStateFactory))
        {
            return [];
        }

        return storages.Select(static provider => provider.Name);
    }

    // The application may have wrapped our storage in its own class, or given it a second name.
    private MultiDcProviderOptions? FindStorage(string name) =>
        Array.Find(storages, provider => provider.Name == name)?.Options
        ?? (services.GetKeyedService<IGrainStorage>(name) as MultiDcGrainStorage)?.Options;

    private string? ApplicationOf(MultiDcProviderOptions options) => new ProviderConnection(services, options).Application;

    private object IdentityOf(MultiDcProviderOptions options) => new
    {
        Application = ApplicationOf(options), options.Keyspace, options.ServiceKey, options.ConnectionName, options.ConnectionString,
    };

    private sealed record Use(string Type, bool IsUnmarked, MultiDcProviderOptions Options);
}
