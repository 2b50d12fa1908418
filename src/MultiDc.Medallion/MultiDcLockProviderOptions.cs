using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Integrations;

namespace MultiDc.Medallion;

/// <summary>The options of <see cref="MultiDcLockProviderExtensions.AddMultiDcLockProvider"/>.</summary>
public sealed class MultiDcLockProviderOptions
{
    /// <summary>The keyspace. It must exist. Default: <c>default</c>.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>
    /// The application's name, which is the first part of every lock's name. Processes with the same name share their locks. Null: the
    /// setting <c>MultiDc:Application</c>. Only the environment <c>Development</c> has a default name, <c>default</c>.
    /// </summary>
    public string? Application { get; set; }

    /// <summary>The key of a keyed <see cref="IMultiDcClient"/>. Null: the host's client without a key.</summary>
    public string? ServiceKey { get; set; }

    /// <summary>Connects to another system than the host's client. Null: use the host's client.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>Takes <see cref="ConnectionString"/> from the setting <c>ConnectionStrings:NAME</c>.</summary>
    public string? ConnectionName { get; set; }

    /// <summary>How long a lock stays taken after its process dies or is cut off: 1 second to 24 hours. Default: 10 s.</summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(10);

    internal void Complete(IConfiguration? configuration, IHostEnvironment? environment)
    {
        SettingsFile.Import(configuration);
        Application = ApplicationKeys.NameOf(Application, configuration, environment);
        ConnectionString = ApplicationKeys.ConnectionOf(ConnectionString, ConnectionName, configuration);
    }

    internal IEnumerable<string> Problems() =>
        ApplicationKeys.Problems(Keyspace, Application, ConnectionName, ConnectionString).Concat(ApplicationKeys.LeaseProblems(TimeToLive));
}
