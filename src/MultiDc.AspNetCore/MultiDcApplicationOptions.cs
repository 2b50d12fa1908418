using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Integrations;

namespace MultiDc.AspNetCore;

/// <summary>Where a part of an application keeps its data.</summary>
public abstract class MultiDcApplicationOptions
{
    private protected MultiDcApplicationOptions()
    {
    }

    /// <summary>The keyspace. It must exist. Default: <c>default</c>.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>
    /// The application's name, which is the first part of every key. Processes with the same name share their data. Null: the setting
    /// <c>MultiDc:Application</c>. Only the environment <c>Development</c> has a default name, <c>default</c>.
    /// </summary>
    public string? Application { get; set; }

    /// <summary>The key of a keyed <see cref="IMultiDcClient"/>. Null: the host's client without a key.</summary>
    public string? ServiceKey { get; set; }

    /// <summary>Connects to another system than the host's client. Null: use the host's client.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>Takes <see cref="ConnectionString"/> from the setting <c>ConnectionStrings:NAME</c>.</summary>
    public string? ConnectionName { get; set; }

    internal void Complete(IConfiguration? configuration, IHostEnvironment? environment)
    {
        SettingsFile.Import(configuration);
        Application = ApplicationKeys.NameOf(Application, configuration, environment);
        ServiceKey = ServiceKey is "" ? null : ServiceKey;
        ConnectionString = ApplicationKeys.ConnectionOf(ConnectionString, ConnectionName, configuration);
    }

    internal virtual IEnumerable<string> Problems() => ApplicationKeys.Problems(Keyspace, Application, ConnectionName, ConnectionString);

    internal IMultiDcClient ClientIn(IServiceProvider services) => services.GetMultiDcClient(ServiceKey, ConnectionString);

    internal MultiDcKeyspace KeyspaceIn(IServiceProvider services) => ClientIn(services).Keyspace(Keyspace);

    internal NeededPermission PermissionFor(IServiceProvider services, string prefix) => new(ClientIn(services), Keyspace, prefix);
}

/// <summary>The options of the distributed cache.</summary>
public sealed class MultiDcCacheOptions : MultiDcApplicationOptions
{
    /// <summary>
    /// Lets the local datacenter answer reads, with a state that is at most this old. Do not set it for sessions: a request could miss what
    /// the one before it has stored. Null, the default: reads are linearizable.
    /// </summary>
    public TimeSpan? MaxStaleness { get; set; }

    internal override IEnumerable<string> Problems() => MaxStaleness <= TimeSpan.Zero
        ? base.Problems().Append($"MultiDc: the option MaxStaleness is {MaxStaleness}. Use a positive time, or null for fresh reads")
        : base.Problems();
}

/// <summary>The options of the store of DataProtection keys.</summary>
public sealed class MultiDcDataProtectionOptions : MultiDcApplicationOptions;

/// <summary>The options of a hosted service that runs in one place. They are named options, with the service's name.</summary>
public sealed class MultiDcSingletonOptions : MultiDcApplicationOptions
{
    /// <summary>How long the service runs nowhere after its process dies or is cut off: 1 second to 24 hours. Default: 10 s.</summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(10);

    internal override IEnumerable<string> Problems() => base.Problems().Concat(ApplicationKeys.LeaseProblems(TimeToLive));
}

/// <summary>The options of settings that are read from MultiDc.</summary>
public sealed class MultiDcConfigurationOptions : MultiDcApplicationOptions
{
    /// <summary>True: if the settings cannot be read at the start, go on without them, and load them when that is possible.</summary>
    public bool Optional { get; set; }

    /// <summary>
    /// How long the start waits for an answer: at most an hour. Default: 30 s. With <see cref="Optional"/> it may be zero: then the start
    /// does not ask at all.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    internal override IEnumerable<string> Problems() =>
        StartTimeout < TimeSpan.Zero || StartTimeout > TimeSpan.FromHours(1) || (StartTimeout == TimeSpan.Zero && !Optional)
            ? base.Problems().Append($"MultiDc: the option StartTimeout is {StartTimeout}. Use up to an hour, and zero only with Optional")
            : base.Problems();
}
