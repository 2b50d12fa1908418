using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;
using Orleans.Concurrency;
using Orleans.Metadata;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Finds what cannot work with global grains, and names the class and the remedy.</summary>
internal sealed class GlobalGrainRules(IServiceProvider services) : IGlobalGrainRules
{
    public const string StreamRemedy = "Only the streams of AddMultiDcStreams() cross clusters. Use that provider, "
        + "or let a [ClusterGrain] consume the stream and call the global grain.";

    // A silo's record must fit into the name of a lock's holder.
    private const int MaxClusterBytes = 200;

    private readonly MultiDcGlobalGrainOptions options = services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value;
    private readonly IClusterManifestProvider manifests = services.GetRequiredService<IClusterManifestProvider>();
    private readonly string cluster = services.GetRequiredService<ILocalSiloDetails>().ClusterId;
    private readonly DeclaredStates states = new(services);

    /// <summary>Why this silo must not start.</summary>
    public IEnumerable<string> FindProblems()
    {
        if (options.LeaseTime < TimeSpan.FromSeconds(1) || options.LeaseTime > TimeSpan.FromDays(1))
        {
            yield return $"LeaseTime is {options.LeaseTime}. Use 1 s to 1 day.";
        }

        if (JsonEncodedText.Encode(cluster).EncodedUtf8Bytes.Length > MaxClusterBytes)
        {
            yield return $"Orleans' ClusterId is too long. Use at most {MaxClusterBytes} letters and digits of ASCII.";
        }

        if (options.CachedReadBytes < 0)
        {
            yield return $"CachedReadBytes is {options.CachedReadBytes}. Use a positive number of bytes, or 0 to cache nothing.";
        }

        foreach (var problem in FindClassProblems())
        {
            yield return problem;
        }

        foreach (var grain in manifests.LocalGrainManifest.Grains.Keys.Select(ClassOf))
        {
            if (GrainMethods.FindProblem(grain, HasTransactions(grain)) is { } problem)
            {
                yield return $"The grain class {grain} {problem}";
            }
        }
    }

    /// <summary>What this silo tells the others about its classes.</summary>
    public SiloClasses DescribeClasses()
    {
        var manifest = manifests.LocalGrainManifest;
        var versions = new SortedDictionary<string, ushort>(StringComparer.Ordinal);
        foreach (var (type, properties) in manifest.Interfaces)
        {
            var text = properties.Properties.GetValueOrDefault(WellKnownGrainInterfaceProperties.Version);
            if (ushort.TryParse(text, CultureInfo.InvariantCulture, out var version) && version > 0)
            {
                versions[$"{type}"] = version;
            }
        }

        var global = NamesOf(GlobalTypes.IsGlobal);
        return new(global, NamesOf(static one => !GlobalTypes.IsGlobal(one)), Skipped: [], versions)
        {
            Streams = options.StreamProviders.Count > 0 ? [.. options.StreamProviders] : null,
            Deadlines = FindDeadlineTypes(),
            Keyspaces = new StoredPlaces(services).FindTypesByKeyspace(except: global),
        };

        string[] NamesOf(Func<GrainProperties, bool> isWanted) =>
        [
            .. manifest.Grains.Where(one => isWanted(one.Value) && GlobalTypes.IsOfApplication(ClassOf(one.Key)))
                .Select(static one => $"{one.Key}").Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>The global types that handle deadlines. Null if there are none.</summary>
    public string[]? FindDeadlineTypes()
    {
        string[] types =
        [
            .. manifests.LocalGrainManifest.Grains.Where(one => GlobalTypes.IsGlobal(one.Value) && HasDeadlines(ClassOf(one.Key)))
                .Select(static one => $"{one.Key}").Order(StringComparer.Ordinal),
        ];
        return types is [] ? null : types;
    }

    public string[] FindTransactionalTypes() =>
        [.. manifests.LocalGrainManifest.Grains.Keys.Where(type => HasTransactions(ClassOf(type))).Select(static type => $"{type}")];

    /// <summary>Why the switch in a view must not happen, as far as this silo can see. Null if it may.</summary>
    public string? FindObjection(ApplicationView view)
    {
        var (settings, local) = (view.Settings, manifests.LocalGrainManifest.Grains);
        var transactional = local.Keys.Where(type => HasTransactions(ClassOf(type))).ToLookup(settings.WillBeOff);
        if (transactional.Count > 1)
        {
            return $"'{transactional[true].First()}' and '{transactional[false].First()}' may share transactions. Switch them together";
        }

        if (!settings.IsTurningOn)
        {
            return null;
        }

        // A joining silo has no grains, and one whose start was refused stays in the table.
        var members = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(static one => one.Status is not (SiloStatus.Dead or SiloStatus.Joining));
        var leased = view.Clusters[cluster].Select(static silo => silo.Address).ToHashSet();
        if (members.FirstOrDefault(one => !leased.Contains(one.SiloAddress.ToParsableString())) is { } old)
        {
            return $"silo {old.SiloAddress} of cluster '{cluster}' has no lease. Give all silos UseMultiDcGlobalGrains() first";
        }

        var types = services.GetRequiredService<GlobalTypes>();
        return local.Where(one => !GlobalTypes.IsGlobal(one.Value) && GlobalTypes.IsOfApplication(ClassOf(one.Key)))
            .Where(one => types.Contains(one.Key) && !settings.WillBeOff(one.Key))
            .Select(one => $"'{one.Key}' is not global in a silo of cluster '{cluster}'. Finish the rollout first")
            .FirstOrDefault();
    }

    private static IEnumerable<Type> ParametersOf(Type grain) =>
        grain.GetConstructors().SelectMany(static one => one.GetParameters()).Select(static parameter => parameter.ParameterType);

    private static bool HasTransactions(Type grain) => ParametersOf(grain).Any(OrleansTypes.IsOfTransactions);

    private static bool HasDeadlines(Type grain) => grain.IsAssignableTo(typeof(IDeadlineHandler));

    private Type ClassOf(GrainType type) => states.AllClasses[type];

    private IEnumerable<string> FindClassProblems()
    {
        var all = manifests.LocalGrainManifest.Grains.Remove(StreamGrains.Type);
        foreach (var (type, properties) in all.Values.Any(GlobalTypes.IsGlobal) ? all : [])
        {
            if (FindProblem(ClassOf(type), properties) is { } problem)
            {
                yield return $"The grain class {ClassOf(type)} {problem}";
            }
        }
    }

    private string? FindProblem(Type grain, GrainProperties properties)
    {
        if (!GlobalTypes.IsGlobal(properties))
        {
            if (HasDeadlines(grain))
            {
                return "handles deadlines, but is not global. A deadline could run in each cluster. Make it global, or use reminders.";
            }

            return HasTransactions(grain)
                ? "has transactional state, but is not global. A transaction could commit at another cluster's activation. Make it global."
                : null;
        }

        // Orleans judges the owner of a job by the membership of its own cluster, so no shared storage would help.
        if (grain.GetInterfaces().Concat(ParametersOf(grain)).Any(OrleansTypes.IsOfDurableJobs))
        {
            return "is global, and uses Orleans' durable jobs, which are lost with their cluster. "
                + "Use deadlines or reminders, or mark the class [ClusterGrain].";
        }

        const string OrAccept = "or set AllowUnfencedState if all clusters share that place.";
        return grain.IsDefined(typeof(StatelessWorkerAttribute), inherit: true)
                ? "is a stateless worker, which has many activations. Remove [GlobalGrain] or [StatelessWorker]."
            : options.StreamProviders.Count == 0 && LocalStreams.HasImplicitSubscription(properties)
                ? $"is global, and has an implicit subscription. {StreamRemedy}"
            : options.AllowUnfencedState ? null
            : states.Of(grain).FirstOrDefault(state => !IsFenced(state.Storage)) is { } open
                ? $"is global, but storage '{open.Storage}' cannot fence its state '{open.Name}'. "
                    + $"Use a MultiDc storage with the Application and Keyspace of global grains, {OrAccept}"
            : states.HasOwnStorage(grain) ? $"is global, but keeps its journal outside a grain storage. Use a MultiDc storage, {OrAccept}"
            : grain.IsAssignableTo(typeof(IRemindable)) && services.GetService<IReminderTable>() is { } table && !IsShared(table)
                ? $"is global, but its reminders are not in MultiDc with the application's data. "
                    + $"Use UseMultiDcReminderService() with the Application and the connection of global grains, {OrAccept}"
            : null;
    }

    // Reminders are not fenced, so any keyspace will do. But one that has another connection may belong to a datacenter's own system.
    private bool IsShared(IReminderTable table)
    {
        if (table is not MultiDcReminderTable)
        {
            return false;
        }

        var place = services.GetRequiredService<OwnershipOptions>();
        var reminders = services.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName);
        var hasSameConnection = Equals(place.ServiceKey, reminders.ServiceKey) && place.ConnectionName == reminders.ConnectionName
            && place.ConnectionString == reminders.ConnectionString;
        return (hasSameConnection || place.Keyspace == reminders.Keyspace)
            && new ProviderConnection(services, place).Application == new ProviderConnection(services, reminders).Application;
    }

    private bool IsFenced(string storage) => services.GetKeyedService<IGrainStorage>(storage) is MultiDcGrainStorage
        && services.GetRequiredService<OwnershipOptions>().SharesKeysWith(services.OptionsOf<MultiDcStorageOptions>(storage), services);
}
