using System.Net;

namespace MultiDc.Host.Silo;

/// <summary>The configuration section <c>Silo</c>: how the silo joins its Orleans cluster, and where it stores its data.</summary>
internal sealed class SiloOptions
{
    /// <summary>
    /// The silo's name. It must stay the same after a restart. If it contains a slash, the part before it should be the silo's datacenter.
    /// Default: <c>datacenter/silo-1</c>.
    /// </summary>
    public string Name { get; set => field = value ?? ""; } = "";

    /// <summary>The IP address at which the datacenter's other silos reach this one. Default: the loopback address.</summary>
    public string Address { get; set => field = value ?? ""; } = "127.0.0.1";

    /// <summary>
    /// The IP address on which the silo port and the gateway listen. <c>::</c> means all IPv6 and IPv4 addresses, and <c>0.0.0.0</c> all
    /// IPv4 addresses. Default: <c>Silo:Address</c>.
    /// </summary>
    public string ListenAddress { get; set => field = value ?? ""; } = "";

    /// <summary>The port for other silos of the cluster. Default: 11111.</summary>
    public int SiloPort { get; set; } = 11111;

    /// <summary>The port for clients and for other datacenters. Default: 30000.</summary>
    public int GatewayPort { get; set; } = 30000;

    /// <summary>
    /// How the silos of a datacenter find each other: <c>Single</c> (this is the only one), <c>Redis</c> (any number of silos) or
    /// <c>Localhost</c> (for development on this machine). Default: Localhost.
    /// </summary>
    public SiloClustering Clustering { get; set; } = SiloClustering.Localhost;

    /// <summary>For Redis: its <c>host:port</c> and options, in the format of StackExchange.Redis.</summary>
    /// <remarks>
    /// If Redis is down, a silo that starts waits for it and says so. Running silos continue. But until Redis is back, they do not notice
    /// when other silos start or fail.
    /// </remarks>
    public string Redis { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// Where replicas are stored: <c>Embedded</c> (in <c>MultiDc:DataFolder</c>, which belongs to this silo alone) or <c>Postgres</c> (in a
    /// database that all silos of the datacenter share, so that any of them can run a replica). Default: Embedded.
    /// </summary>
    public SiloStore Store { get; set; } = SiloStore.Embedded;

    /// <summary>
    /// For Postgres: the connection string of the database, in the format of Npgsql. Prepare the database with
    /// <c>infra/postgres/apply.sh</c>. It also stores the application's grains (the default grain storage). If the string contains a
    /// password, set it in the environment. Unless it sets <c>SSL Mode</c>, a silo with TLS uses <c>VerifyFull</c> for a server on another
    /// machine.
    /// </summary>
    public string Postgres { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// True if a thread that is woken does not interrupt other threads of the silo (SCHED_BATCH on Linux). More work is then done together,
    /// which helps most with few processors. Other programs on the machine keep their share of processor time. Default: true.
    /// </summary>
    public bool BatchScheduling { get; set; } = true;

    /// <summary>For Localhost: the silo port of the cluster's first silo. Default: this silo's own port, so it is the first.</summary>
    public int? PrimarySiloPort { get; set; }

    /// <summary>
    /// How long a silo waits for the answer to a probe. This is the initial value. Depending on how fast others answer, it changes to
    /// between half and twice this time. A silo that has just started may answer late on a busy machine, so do not choose much less.
    /// Default: 3 s.
    /// </summary>
    public TimeSpan ProbeTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// After this many missed probes in a row, the cluster declares a silo dead and continues without it. With the defaults, that takes
    /// about eight seconds. A silo that was declared dead by mistake shuts down, for example one that starts on a busy machine. Shards
    /// elect leaders without waiting for this. Default: 3.
    /// </summary>
    public int MissedProbes { get; set; } = 3;

    /// <summary>
    /// How often a silo reads the membership table of its cluster. A silo that was declared dead may not notice it for this long. Default:
    /// 5 s.
    /// </summary>
    public TimeSpan MembershipRefreshPeriod { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How often a silo reports to the membership table that it is alive. A new silo does not wait for silos that have not reported for
    /// three times as long. So a datacenter can serve after that time, even if only some of its silos return. Default: 5 s.
    /// </summary>
    public TimeSpan IAmAlivePeriod { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Lets every replica answer reads at once, so that the demo can show that its checker finds stale reads.</summary>
    public bool UnsafeReadsWithoutReadIndex { get; set; }

    internal IPAddress ListensOn => IPAddress.Parse(ListenAddress.Length > 0 ? ListenAddress : Address);

    internal string ListenSetting => ListenAddress.Length > 0 ? "Silo:ListenAddress" : "Silo:Address";
}

/// <summary>Where the membership table is kept.</summary>
internal enum SiloClustering
{
    /// <summary>In the first silo of this machine.</summary>
    Localhost,

    /// <summary>In Redis.</summary>
    Redis,

    /// <summary>In this silo, which is the only one of its datacenter.</summary>
    Single,
}

/// <summary>Where replicas are stored.</summary>
internal enum SiloStore
{
    /// <summary>In the silo's data folder.</summary>
    Embedded,

    /// <summary>In a PostgreSQL database that the silos of the datacenter share.</summary>
    Postgres,
}
