using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Hosting;

/// <summary>Checks a provider's options, and keeps streams in the keyspace of global grains, because their claims are there.</summary>
internal static class OptionRules
{
    private const string DefaultKeyspace = "default";
    private static readonly TimeSpan LongestTime = TimeSpan.FromDays(36_500);

    /// <summary>A provider can choose the place only if the application has no global grains, whose claims would move.</summary>
    public static void ChoosePlace(OwnershipOptions place, IServiceProvider services, IServiceCollection registered, string name)
    {
        var own = services.OptionsOf<MultiDcStreamOptions>(name);
        if (!HasConnection(place) && own.ServiceKey is not (null or "") && CanReplaceDefaultClient(own.ServiceKey, services, registered))
        {
            place.ServiceKey = own.ServiceKey;
        }

        if (!services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value.IsOnlyForStreams)
        {
            return;
        }

        place.Application = string.IsNullOrEmpty(own.Application) ? place.Application : own.Application;
        place.Keyspace = own.Keyspace == DefaultKeyspace ? place.Keyspace : own.Keyspace;
        if (HasConnection(own))
        {
            place.ServiceKey = own.ServiceKey;
            place.ConnectionName = own.ConnectionName;
            place.ConnectionString = own.ConnectionString;
        }
    }

    public static IEnumerable<string> FindProblems(MultiDcStreamOptions options, IServiceProvider services)
    {
        var times = new Dictionary<string, TimeSpan>
        {
            [nameof(options.Retention)] = options.Retention,
            [nameof(options.AbsentSubscriberRetention)] = options.ExpiresUndeliveredEvents ? options.AbsentSubscriberRetention : default,
            [nameof(options.PoisonTimeout)] = options.PoisonTimeout,
            [nameof(options.IdleTimeout)] = options.IdleTimeout,
        };
        foreach (var (name, value) in times.Where(static one => one.Value < TimeSpan.Zero || one.Value > LongestTime))
        {
            yield return $"{name} is {value}. Use 0 to {LongestTime.Days} days.";
        }

        // The head has the receipts that keep a producer's retry from being appended twice.
        if (options.EmptyStreamRetention < Receipts.Lifetime || options.EmptyStreamRetention > TimeToLive.MaxLength)
        {
            yield return $"EmptyStreamRetention is {options.EmptyStreamRetention}. "
                + $"Use {Receipts.Lifetime.TotalMinutes} minutes to {TimeToLive.MaxLength.Days} days.";
        }

        if (options.MaxBacklogBytes < 1)
        {
            yield return $"MaxBacklogBytes is {options.MaxBacklogBytes}. Use a positive number.";
        }

        const string Remedy = "All stream providers and global grains must use the same. Remove the setting, or make them equal.";
        var place = services.GetRequiredService<OwnershipOptions>();
        var shared = new ProviderConnection(services, place);
        if (!string.IsNullOrEmpty(options.Application) && options.Application != shared.Application)
        {
            yield return $"Application is '{options.Application}' instead of '{shared.Application}'. {Remedy}";
        }

        if (options.Keyspace != DefaultKeyspace && options.Keyspace != place.Keyspace)
        {
            yield return $"Keyspace is '{options.Keyspace}' instead of '{place.Keyspace}'. {Remedy}";
        }

        if (HasConnection(options) && new ProviderConnection(services, options).Client != shared.Client)
        {
            yield return $"It has a connection of its own. {Remedy}";
        }
    }

    // Aspire registers only a keyed client. Global grains can share it, unless they would otherwise connect to another system.
    private static bool CanReplaceDefaultClient(object serviceKey, IServiceProvider services, IServiceCollection registered)
    {
        // Every provider registers a fallback client, which does not count.
        var own = registered.Except(new ServiceCollection().TryAddMultiDcClient());
        var configuration = services.GetService<IConfiguration>();
        return !own.Any(static one => one.ServiceType == typeof(IMultiDcClient) && !one.IsKeyedService)
            && configuration?.GetSection("MultiDc:Datacenters").Exists() != true
            && (serviceKey is "multidc" || configuration?.GetConnectionString("multidc") is null);
    }

    private static bool HasConnection(MultiDcProviderOptions options) =>
        options is not { ServiceKey: null or "", ConnectionName: null or "", ConnectionString: null or "" };

    internal sealed class Validator(IServiceProvider services, string name) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            if (FindProblems(services.OptionsOf<MultiDcStreamOptions>(name), services).ToArray() is [_, ..] problems)
            {
                throw new OrleansConfigurationException(
                    $"The options of MultiDc's stream provider '{name}' are not valid. {string.Join(' ', problems)}");
            }
        }
    }
}
