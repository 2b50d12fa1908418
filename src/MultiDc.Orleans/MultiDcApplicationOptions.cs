namespace MultiDc.OrleansApplications;

/// <summary>The options of <c>UseMultiDcApplication</c>, which it reads from the configuration section <c>MultiDc:Orleans</c>.</summary>
public sealed class MultiDcApplicationOptions
{
    /// <summary>
    /// The file that <c>multidc app create</c> has written for this datacenter. No other configuration may contradict its settings.
    /// Default: none.
    /// </summary>
    public string? SettingsFile { get; set; }

    /// <summary>The keyspace of grain state and streams. Default: the application's name.</summary>
    public string? Keyspace { get; set; }

    /// <summary>The keyspace of Orleans' membership tables. Default: the application's name, followed by <c>-cluster</c>.</summary>
    public string? MembershipKeyspace { get; set; }

    /// <summary>
    /// A small keyspace for the reminders, which is faster to refresh if the state has many shards. Existing reminders are not moved.
    /// Default: the keyspace of grain state.
    /// </summary>
    public string? ReminderKeyspace { get; set; }

    /// <summary>
    /// Whether all grain classes are global, except stateless workers and those marked <c>[ClusterGrain]</c>. If false, only classes
    /// marked <c>[GlobalGrain]</c> are. Default: true.
    /// </summary>
    public bool AllApplicationGrains { get; set; } = true;

    /// <summary>
    /// The name of the stream provider, which is added unless the application has already added one. Empty: none. Default: <c>events</c>.
    /// </summary>
    public string StreamProvider { get; set; } = "events";

    /// <summary>
    /// Whether grains and streams move to the cluster that makes nearly all their calls. Default: only streams do, and grains that
    /// lose nothing by the move.
    /// </summary>
    public bool? FollowCallers { get; set; }

    /// <summary>How long a lost silo keeps its grains before they fail over, from 1 s to 1 day. Default: 5 s.</summary>
    public TimeSpan? LeaseTime { get; set; }

    /// <summary>
    /// The TCP port for calls from other clusters. Default: Orleans' silo port plus 1,000, which is normally 12111. A silo on a loopback
    /// address chooses a free port.
    /// </summary>
    public int? RelayPort { get; set; }

    /// <summary>
    /// The IP address and port at which other clusters reach the relay through NAT, such as <c>203.0.113.5:12111</c>. Default: the silo's
    /// advertised address and <see cref="RelayPort"/>.
    /// </summary>
    public string? AdvertisedRelayEndpoint { get; set; }

    /// <summary>
    /// Whether missing keyspaces are created at startup. Default: true in the <c>Development</c> environment, and for the local
    /// system that an application without settings uses.
    /// </summary>
    public bool? CreateKeyspaces { get; set; }

    /// <summary>Whether to skip the search for the application's data and running silos in other keyspaces. Default: false.</summary>
    public bool StartEmpty { get; set; }

    /// <summary>How long a starting process waits for MultiDc before it fails. Default: 1 minute.</summary>
    public TimeSpan StartupTimeout { get; set; } = TimeSpan.FromMinutes(1);
}
