using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Routing;
using MultiDc.Routing.Settings;
using MultiDc.Routing.Shards;

namespace MultiDc.Client;

/// <summary>
/// The options of a client. They come from the configuration section <c>MultiDc</c> or from code, and are checked at start.
/// </summary>
public sealed class MultiDcClientOptions : MultiDcTopologyOptions
{
    /// <summary>The timeout for calls that do not specify one. Default: 10 s.</summary>
    public TimeSpan DefaultTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How often an active client reloads the ring in the background, to detect changes to keyspaces.
    /// Default: 10 s.
    /// </summary>
    public TimeSpan RingRefreshPeriod { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How the client searches for leaders, and how long. Defaults: see <see cref="ShardRouterOptions"/>.</summary>
    public ShardRouterOptions Router { get; init; } = new();

    /// <summary>How the client watches for changes. Defaults: see <see cref="WatchSettings"/>.</summary>
    public WatchSettings Watch { get; init; } = new();

    /// <summary>Converts values of .NET types. Can only be set in code. Default: <see cref="JsonValueSerializer.Web"/>.</summary>
    public IValueSerializer ValueSerializer { get; set; } = JsonValueSerializer.Web;

    /// <summary>One sentence for each setting of the configuration that is ignored.</summary>
    internal IReadOnlyList<string> Ignored { get; set; } = [];

    /// <summary>The settings that had no value in the configuration.</summary>
    internal IReadOnlyList<DoubtfulSetting> DoubtfulSettings { get; set; } = [];

    /// <summary>One sentence for each setting of TLS that has no effect. The client does not start with such a setting.</summary>
    internal IReadOnlyList<string> IdleSecurity { get; set; } = [];

    /// <summary>True if the client connects to the local silo because nothing names a system.</summary>
    internal bool IsLocalByDefault { get; set; }

    /// <summary>Reads a connection string, such as <c>Gateways=dc1=host1:30000,dc2=host2:30000;Datacenter=dc1;Timeout=10</c>.</summary>
    /// <exception cref="OptionsValidationException">The string is empty or not valid. The message repeats none of its values.</exception>
    public static MultiDcClientOptions Parse(string connectionString)
    {
        var options = new MultiDcClientOptions();
        ConnectionString.Apply(connectionString, options);
        return options;
    }

    /// <summary>Reads the options from a configuration.</summary>
    /// <param name="configuration">
    /// A whole configuration: its section <c>MultiDc</c> counts, else <c>ConnectionStrings:multidc</c>, else the local silo. Or one
    /// section, which has the settings, or a connection string as its value.
    /// </param>
    /// <param name="connectionName">If it is not null, only the string with this name in <c>ConnectionStrings</c> counts.</param>
    /// <exception cref="OptionsValidationException">The section or the string is missing, or cannot be read.</exception>
    public static MultiDcClientOptions Read(IConfiguration configuration, string? connectionName = null)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return connectionName is not null ? ClientConfiguration.OfNameAlone(configuration, connectionName)
            : configuration is IConfigurationSection section ? ClientConfiguration.OfSection(section)
            : ClientConfiguration.OfDefault(configuration, null);
    }
}
