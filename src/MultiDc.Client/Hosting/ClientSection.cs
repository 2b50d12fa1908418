using Microsoft.Extensions.Configuration;
using MultiDc.Routing.Settings;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Hosting;

/// <summary>Reads the options of a client from the configuration section <c>MultiDc</c>.</summary>
/// <remarks>
/// Silos do not start if the section has a misspelled setting. Clients do, and log it.
/// Settings of TLS are the exception: a client that ignored them would connect without protection.
/// </remarks>
internal static class ClientSection
{
    /// <summary>
    /// The settings that only silos have. A silo and a client can share a section, but this assembly does not know the options of silos.
    /// </summary>
    public static readonly IReadOnlyCollection<string> SettingsOfSilos =
    [
        "Access", "AvoidDegradedSilos", "BacklogBytes", "Backup",
        "DataFolder", "ElectionTimeoutTicks", "FoundingDelay", "HeartbeatTicks", "Insecure", "Keyspaces", "LeaderLeases",
        "LeaseMargin", "LeaseMaxDriftPpm", "LogMemoryBytes", "MaxWaitingWatchers", "MemoryLimitBytes", "PreferredLeaderDatacenters",
        "PumpThreads", "QuiesceAfterTicks", "RefillBytesPerSecond", "RefillLogBytes", "RefuseForeignRestores", "ReplaceLostStores",
        "ShowCallsToFilters", "SiloKey",
        "StoreCacheBytes", "StoreReserveBytes", "TickInterval", "UnsafeSecondActivationPeriod", "WatchHistoryBytes",
        "WatchHistoryBytesPerReplica", "Weight",
    ];

    /// <summary>Sets the options from the section.</summary>
    /// <returns>One sentence for each ignored setting.</returns>
    public static IReadOnlyList<string> Bind(IConfiguration configuration, MultiDcClientOptions options)
    {
        var section = configuration.GetSection("MultiDc");
        BindValues(section, options);
        return SettingsSection.Ignored(section, typeof(MultiDcClientOptions), SettingsOfSilos);
    }

    /// <summary>Sets the options from any section, and remembers its doubtful settings for the log.</summary>
    public static void BindValues(IConfigurationSection section, MultiDcClientOptions options)
    {
        options.DoubtfulSettings = DoubtfulSetting.FindAll(section, options);
        DoubtfulSetting.Prepare(section, options).Bind(options);
    }

    /// <summary>The settings of TLS that have no effect, with the place where they belong.</summary>
    /// <param name="configuration">The configuration that has the section.</param>
    /// <param name="tls">What the client would use.</param>
    public static IEnumerable<string> FindIdleSecurity(IConfiguration configuration, TlsSettings tls) =>
        IdleSecurity.FindInTls(configuration).Concat(IdleSecurity.Find(configuration, IdleSecurity.UsedBy(tls), isShared: true));
}
