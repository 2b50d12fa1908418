using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Consul.Services;

/// <summary>An instance of a service with its checks, as it is stored. Without a name it is a node, with the checks of that node.</summary>
/// <param name="Datacenter">Where it was registered.</param>
/// <param name="Node">The node in its key. For the agent's routes: the datacenter, or the host if that key is taken.</param>
/// <param name="Name">The service. Empty for a node.</param>
/// <param name="Id">Unique on its node. Empty for a node.</param>
internal sealed record Registration(string Datacenter, string Node, string Name, string Id) : StoredRecord
{
    public const int MaxBytes = 32 * 1024;
    public const int MaxChecks = 32;

    /// <summary>The address of the node. For the routes of the agent: where the registration came from.</summary>
    public string NodeAddress { get; init; } = "";

    public string Address { get; init; } = "";

    public int Port { get; init; }

    public string[] Tags { get; init; } = [];

    public Dictionary<string, string> Meta { get; init; } = [];

    public Dictionary<string, TaggedAddress> TaggedAddresses { get; init; } = [];

    public int PassingWeight { get; init; } = 1;

    public int WarningWeight { get; init; } = 1;

    public bool EnableTagOverride { get; init; }

    public CheckDefinition[] Checks { get; init; } = [];

    /// <summary>True if it belongs to the host at <see cref="NodeAddress"/>. What 0.3.0 has written belongs to its datacenter.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOfHost { get; init; }

    /// <summary>True once another host has used its id. From then on, only its own host can report for it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SharesId { get; init; }

    /// <summary>Of a node: the ID that was registered.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Guid? NodeId { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement? Locality { get; init; }

    public bool IsNode => Name.Length == 0;

    /// <summary>False if it is on a node that was registered in the catalog.</summary>
    public bool IsOfAgent => IsOfHost || Node == Datacenter;

    /// <summary>The node as clients see it. A host is named by its address, because some clients connect to that name.</summary>
    public string NodeName =>
        !IsOfAgent || (IsNode && !IsOfHost) ? Node : Address.Length > 0 ? Address : NodeAddress.Length > 0 ? NodeAddress : Node;

    public string Key => IsNode ? StoredKeys.OfNode(Datacenter, Node) : StoredKeys.OfInstance(Name, Datacenter, Node, Id);

    /// <summary>The node that stands for a datacenter.</summary>
    public static Registration OfAgent(string datacenter) => new(datacenter, datacenter, "", "");

    /// <summary>The node with a datacenter's name has the instances of all its hosts.</summary>
    public bool IsOn(string datacenter, string node) => Datacenter == datacenter
        && (NodeName.Equals(node, StringComparison.OrdinalIgnoreCase)
            || (IsOfAgent && Datacenter.Equals(node, StringComparison.OrdinalIgnoreCase)));

    /// <exception cref="RefusedException">One instance or node cannot have so many checks.</exception>
    public static void RequireFewChecks(int count)
    {
        if (count > MaxChecks)
        {
            throw RefusedException.BadRequest($"there are {count} checks; at most {MaxChecks} are allowed");
        }
    }

    /// <summary>The bytes to store.</summary>
    /// <exception cref="RefusedException">It exceeds a limit.</exception>
    public byte[] ToBytes()
    {
        RequireFewChecks(Checks.Length);
        if (LongestKeyBytes() is > KeyLimits.MaxKeyBytes and var longestKey)
        {
            throw RefusedException.BadRequest(
                $"names and ids have {longestKey} bytes together; at most {KeyLimits.MaxKeyBytes} are allowed");
        }

        var bytes = StoredJson.Write(this);
        return bytes.Length <= MaxBytes
            ? bytes
            : throw RefusedException.TooLarge($"the registration has {bytes.Length} bytes; at most {MaxBytes} are allowed");
    }

    public override bool IsWellFormed() => Port is >= 0 and <= ushort.MaxValue && Checks.Length <= MaxChecks
        && Tags.Concat<object?>(Meta.Values).Concat(TaggedAddresses.Values).Concat(Checks).All(static part => part is not null)
        && Checks.Select(static check => check.ExternalDefinition).Append(Locality).All(IsObject)
        && Checks.All(static check => check.IsWellFormed()) && LongestKeyBytes() <= KeyLimits.MaxKeyBytes;

    private static bool IsObject(JsonElement? raw) => raw is null || JsonFields.IsPlainObject(raw.Value);

    private int LongestKeyBytes() => Checks.Select(static check => check.Id).Append(Instance.MaintenanceId(this))
        .Max(id => StoredKeys.Bytes(StoredKeys.OfResult(Key, id)).Length);
}

/// <summary>A further address of an instance, such as the one for a WAN.</summary>
internal sealed record TaggedAddress(string Address, int Port);

/// <summary>Who says the status of a check.</summary>
internal enum CheckKind
{
    /// <summary>The service itself, again and again.</summary>
    Ttl,

    /// <summary>A gateway, by a request.</summary>
    Http,

    /// <summary>A gateway, by a connection.</summary>
    Tcp,

    /// <summary>Whoever writes it into the catalog. It stays until the next one does.</summary>
    External,
}

/// <summary>A check.</summary>
internal sealed record CheckDefinition(string Id, string Name, CheckKind Kind)
{
    public static readonly TimeSpan MinTime = TimeToLive.MinLength;
    public static readonly TimeSpan MaxTime = TimeSpan.FromDays(30);
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan MinDeregisterAfter = TimeSpan.FromMinutes(1);

    public string Notes { get; init; } = "";

    /// <summary>The TTL, or the time between two requests.</summary>
    public TimeSpan Interval { get; init; }

    public TimeSpan Timeout { get; init; }

    /// <summary>How long it may be critical before its instance is removed. Zero: for ever.</summary>
    public TimeSpan DeregisterAfter { get; init; }

    public Probe? Probe { get; init; }

    /// <summary>Of an agent's check without a service: the address of its host. Null: it belongs to its node or instance.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Host { get; init; }

    /// <summary>As <see cref="Registration.SharesId"/>, for the id of the check.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SharesId { get; init; }

    /// <summary>The gateway to which its instance reports. Only that one can tell silence from its own outage. Null: any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Gateway { get; init; }

    /// <summary>Zero: <see cref="CheckResult.MaxOutputLength"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int MaxOutputLength { get; init; }

    /// <summary>Of an external check: its type, for whoever runs it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? ExternalType { get; init; }

    /// <summary>Of an external check: how to run it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement? ExternalDefinition { get; init; }

    /// <summary>How long a result counts. Then the check is critical, so the services of a lost datacenter are. Null: for ever.</summary>
    public TimeSpan? Lifetime => Kind switch
    {
        CheckKind.Ttl => Interval,
        CheckKind.External => null,
        _ => (2 * Interval) + Timeout + TimeSpan.FromSeconds(1),
    };

    public bool IsWellFormed() => Kind == CheckKind.External ? Probe is null
        : IsTime(Interval) && (DeregisterAfter == TimeSpan.Zero || DeregisterAfter >= MinDeregisterAfter)
            && (Kind == CheckKind.Ttl ? Probe is null : Probe is not null && Timeout > TimeSpan.Zero && Timeout <= MaxTimeout);

    private static bool IsTime(TimeSpan time) => time >= MinTime && time <= MaxTime;
}

/// <summary>What a gateway sends for a check.</summary>
/// <param name="Target">A URL, or <c>host:port</c>.</param>
internal sealed record Probe(string Target)
{
    public string Method { get; init; } = "GET";

    public Dictionary<string, string[]> Header { get; init; } = [];

    public string Body { get; init; } = "";

    public bool TlsSkipVerify { get; init; }

    public string TlsServerName { get; init; } = "";

    public int SuccessBeforePassing { get; init; }

    public int FailuresBeforeCritical { get; init; }

    /// <summary>Zero: failures are never a warning.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int FailuresBeforeWarning { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FollowsRedirects { get; init; }

    /// <summary>The status after the same outcome so many times in a row. Null: it stays as it is.</summary>
    public CheckStatus? StatusAfter(CheckStatus outcome, int times) =>
        times >= (outcome == CheckStatus.Critical ? FailuresBeforeCritical : SuccessBeforePassing) ? outcome
        : outcome == CheckStatus.Critical && FailuresBeforeWarning > 0 && times >= FailuresBeforeWarning ? CheckStatus.Warning
        : null;
}

/// <summary>The status of a check, from best to worst.</summary>
internal enum CheckStatus
{
    Passing,
    Warning,
    Critical,
}

/// <summary>The last result of a check, as it is stored.</summary>
/// <param name="Status">The status.</param>
/// <param name="Output">A text for people.</param>
/// <param name="Checker">The gateway that has run the check, or heard the report. Empty if that does not matter.</param>
internal sealed record CheckResult(CheckStatus Status, string Output, string Checker = "") : StoredRecord
{
    public const int MaxOutputLength = 4096;

    public static CheckResult Of(CheckStatus status, string output, string checker = "") =>
        new(status, Cut(output, MaxOutputLength), checker);

    public static string Cut(string output, int length) =>
        length <= 0 || output.Length <= length ? output : output[..(length - (char.IsLowSurrogate(output[length]) ? 1 : 0))];

    public static string NameOf(CheckStatus status) => status.ToString().ToLowerInvariant();

    public static CheckStatus Parse(string status) => status switch
    {
        "passing" => CheckStatus.Passing,
        "warning" => CheckStatus.Warning,
        "critical" => CheckStatus.Critical,
        _ => throw RefusedException.BadRequest($"Invalid check status: '{status}'. There are passing, warning and critical"),
    };

    /// <summary>Writes it, for as long as it counts.</summary>
    public WriteOperation Put(string instanceKey, string checkId, TimeSpan? lifetime) => lifetime is { } length
        ? new ExpiringPutOperation(StoredKeys.Bytes(StoredKeys.OfResult(instanceKey, checkId)), StoredJson.Write(this), new(length))
        : new PutOperation(StoredKeys.Bytes(StoredKeys.OfResult(instanceKey, checkId)), StoredJson.Write(this));
}
