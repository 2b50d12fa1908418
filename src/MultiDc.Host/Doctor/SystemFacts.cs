using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Host.Doctor;

/// <summary>What is known about a system and its configuration. What is null or missing is not known.</summary>
internal sealed record SystemFacts
{
    /// <summary>When the facts were gathered.</summary>
    public required DateTimeOffset At { get; init; }

    /// <summary>Why no datacenter answers. Null if one does.</summary>
    public string? Silence { get; init; }

    /// <summary>What is wrong with the configuration of a silo.</summary>
    public IReadOnlyList<string> WrongSettings { get; init; } = [];

    /// <summary>True if the configuration of a silo has another <c>SiloKey</c> than the running silos of its datacenter.</summary>
    public bool HasChangedKey { get; init; }

    /// <summary>The gateways of the configuration that do not answer.</summary>
    public IReadOnlyList<SilentGateway> SilentGateways { get; init; } = [];

    /// <summary>The keyspaces.</summary>
    public RingSnapshot? Ring { get; init; }

    /// <summary>All replicas.</summary>
    public IReadOnlyList<ReplicaStatus> Replicas { get; init; } = [];

    /// <summary>The same, a moment before.</summary>
    public IReadOnlyList<ReplicaStatus> Earlier { get; init; } = [];

    /// <summary>All datacenters.</summary>
    public IReadOnlyList<DatacenterFacts> Datacenters { get; init; } = [];

    /// <summary>The silos that answer.</summary>
    public IReadOnlyList<SiloFacts> Silos { get; init; } = [];

    /// <summary>The membership table of the silo whose configuration is given.</summary>
    public RedisFacts? Redis { get; init; }

    /// <summary>The tokens. Only an administrator can see them.</summary>
    public TokenFacts? Tokens { get; init; }

    /// <summary>The folder of backups.</summary>
    public BackupFacts? Backups { get; init; }

    /// <summary>When the last of the CAs ends that this process trusts. Null if it trusts none, because it does not use TLS.</summary>
    public DateTimeOffset? AuthorityEnd { get; init; }

    /// <summary>The Orleans applications that the user may see.</summary>
    public IReadOnlyList<ApplicationFacts> Applications { get; init; } = [];

    /// <summary>The grain indexes of those applications.</summary>
    public IReadOnlyList<IndexFacts> Indexes { get; init; } = [];

    /// <summary>True if the system is judged by the production checklist.</summary>
    public bool IsProduction { get; init; }

    /// <summary>True if all gateways have loopback addresses, so that the system can only be a rehearsal.</summary>
    public bool IsOnLoopback { get; init; }

    /// <summary>Outside production, advice must not change the exit code that scripts rely on.</summary>
    public Severity AdviceSeverity => IsProduction ? Severity.Warning : Severity.Note;

    /// <summary>What could not be found out.</summary>
    public IReadOnlyList<Unchecked> Unchecked { get; init; } = [];

    /// <summary>The options with which this command has reached the system, with a space before each.</summary>
    public string Connection { get; init; } = "";

    /// <summary>A command of <c>multidc</c> that the user can paste, because it reaches the same system.</summary>
    /// <param name="text">The command, without the options of its connection.</param>
    public string Command(string text) => $"multidc {text}{Connection}";
}

/// <summary>A gateway of the configuration that does not answer.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Gateway">As in the configuration.</param>
/// <param name="NameProblem">Why its name has no address. Null if it has one.</param>
internal sealed record SilentGateway(DatacenterId Datacenter, string Gateway, string? NameProblem)
{
    /// <summary>Why it cannot be used although it accepts connections, such as a certificate. Null if that is not the cause.</summary>
    public string? Refusal { get; init; }
}

/// <summary>A datacenter.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsUp">True if it answers.</param>
/// <param name="Trouble">Why it does not answer, if that is known.</param>
internal sealed record DatacenterFacts(DatacenterId Name, bool IsUp, string? Trouble = null)
{
    /// <summary>What one of its silos says about the system.</summary>
    public SystemDescription? System { get; init; }

    /// <summary>The CPU starvation that a silo last reported, even if it has missed a ping since then.</summary>
    public string? Starvation { get => field ?? System?.Starvation; init; }

    /// <summary>The shortest round trip from this command. Null if none was measured.</summary>
    public TimeSpan? Distance { get; init; }

    /// <summary>How its replicas are spread.</summary>
    public BalanceReport? Balance { get; init; }
}

/// <summary>A silo that answers.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Usage">What it tells.</param>
/// <param name="AskedAt">When it was asked, on the clock of this machine.</param>
/// <param name="AnsweredAt">When the answer was there.</param>
internal sealed record SiloFacts(DatacenterId Datacenter, SiloUsage Usage, DateTimeOffset AskedAt, DateTimeOffset AnsweredAt)
{
    /// <summary>Its name, as commands take it.</summary>
    public string Name => CommandLine.Commands.SiloName.Of(Datacenter, Usage.Silo).ToString();
}

/// <summary>The settings of a Redis.</summary>
/// <param name="Datacenter">The datacenter whose membership table it has.</param>
/// <param name="Host">Its host.</param>
/// <param name="Port">Its port.</param>
/// <param name="AppendsOnly">True if it writes each change to a file (<c>appendonly</c>).</param>
/// <param name="Snapshots">When it writes all keys to a file (<c>save</c>). Empty: never. Null: it does not tell.</param>
/// <param name="Eviction">What it deletes when its memory is full (<c>maxmemory-policy</c>).</param>
/// <param name="WriteProblem">What is wrong with its files. Null if nothing is.</param>
internal sealed record RedisFacts(
    string Datacenter, string Host, int Port, bool AppendsOnly, string? Snapshots, string Eviction, string? WriteProblem)
{
    /// <summary>True if it does not answer. Then nothing else is known.</summary>
    public bool IsSilent { get; init; }
}

/// <summary>A folder of backups.</summary>
/// <param name="Folder">Its path.</param>
/// <param name="Newest">The moment that the newest backup shows. Null: there is no backup.</param>
/// <param name="Keyspaces">The keyspaces of the newest backup.</param>
/// <param name="OldestAllowed">The greatest age that the operator allows.</param>
internal sealed record BackupFacts(string Folder, DateTimeOffset? Newest, IReadOnlyList<string> Keyspaces, TimeSpan OldestAllowed)
{
    /// <summary>The system of the newest backup.</summary>
    public string? ClusterId { get; init; }

    /// <summary>Why the newest backup cannot be read. Null if it can.</summary>
    public string? Damage { get; init; }
}
