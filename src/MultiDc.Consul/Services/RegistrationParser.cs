namespace MultiDc.Consul.Services;

/// <summary>A check that a request names, and the result with which it begins. Null: it has none yet, so it is critical.</summary>
internal sealed record NewCheck(CheckDefinition Definition, CheckResult? First);

/// <summary>Reads services and checks from the bodies of requests. It refuses what no gateway would carry out.</summary>
internal static class RegistrationParser
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private static readonly string[] OtherKinds =
        ["Script", "Args", "ScriptArgs", "DockerContainerID", "GRPC", "H2PING", "UDP", "AliasNode", "AliasService", "OSService"];

    // Consul does not read a Token in a body either.
    private static readonly string[] MembersOfService =
    [
        "Name", "ID", "Address", "Port", "Tags", "Meta", "TaggedAddresses", "Weights", "EnableTagOverride", "Kind", "Check", "Checks",
        "Token", "Namespace", "Partition", "Locality",
    ];

    private static readonly string[] MembersOfCheck =
    [
        "Name", "ID", "CheckID", "ServiceID", "Notes", "Status", "TTL", "HTTP", "TCP", "TCPUseTLS", "Interval", "Timeout", "Method",
        "Header",
        "Body", "TLSSkipVerify", "TLSServerName", "SuccessBeforePassing", "FailuresBeforeCritical", "DeregisterCriticalServiceAfter",
        "FailuresBeforeWarning", "DisableRedirects", "OutputMaxSize", "Token", "Namespace", "Partition",
    ];

    /// <summary>Reads an instance without its checks.</summary>
    /// <param name="body">The service.</param>
    /// <param name="nameMember">The agent calls it <c>Name</c>, the catalog <c>Service</c>.</param>
    /// <param name="node">Its node.</param>
    public static Registration ServiceOf(JsonFields body, string nameMember, Registration node)
    {
        var (name, weights) = (body.Text(nameMember), body.Object("Weights"));
        body.RequireOwnScope();
        Require(name.Length > 0, $"Missing service name: the body needs the member {nameMember}");
        Require(
            body.Text("Kind") is "" or "typical" && !body.Has("Connect") && !body.Has("Proxy"), "Connect and its proxies are not served");
        Require(!body.Object("Connect").Names("SidecarService"), "SidecarService is not served");
        Require(weights.IsEmpty || weights.Has("Passing"), "Invalid Weights: Passing must be greater than 0");
        Require(!body.Has("Ports"), "Ports is not served. Register an instance for each Port");
        Require(!body.Has("SocketPath"), "SocketPath is not served. Give the instance an Address and a Port");
        Require(body.Text("Address") is not ("0.0.0.0" or "::" or "[::]"), "Invalid service address: clients cannot connect to it");
        return new(node.Datacenter, node.Node, name, body.Text("ID") is { Length: > 0 } id ? id : name)
        {
            NodeAddress = node.NodeAddress,
            Address = body.Text("Address"),
            Port = PortOf(body),
            Tags = body.Texts("Tags"),
            Meta = body.TextMap("Meta"),
            TaggedAddresses = body.ObjectMap("TaggedAddresses")
                .ToDictionary(static one => one.Key, static one => new TaggedAddress(one.Value.Text("Address"), PortOf(one.Value))),
            PassingWeight = weights.IsEmpty ? 1 : (int)weights.Number("Passing", ushort.MaxValue),
            WarningWeight = weights.IsEmpty ? 1 : (int)weights.Number("Warning", ushort.MaxValue),
            EnableTagOverride = body.Flag("EnableTagOverride"),
            Locality = body.Raw("Locality"),
        };
    }

    /// <summary>The members <c>Check</c> and <c>Checks</c>.</summary>
    public static JsonFields[] ChecksIn(JsonFields body) =>
        [.. body.Objects("Checks").Prepend(body.Object("Check")).Where(static one => !one.IsEmpty)];

    /// <summary>The checks that come with a registration at the agent.</summary>
    public static NewCheck[] ChecksOf(JsonFields body, Registration service)
    {
        body.RequireOnly(MembersOfService);
        var all = ChecksIn(body);
        Registration.RequireFewChecks(all.Length);

        // This checks the lengths of the service's ID and name, which each check may repeat.
        _ = service.ToBytes();
        return
        [
            .. all.Select((check, index) => CheckOf(
                check,
                Or(check.Text("CheckID"), all.Length == 1 ? $"service:{service.Id}" : $"service:{service.Id}:{index + 1}"),
                Or(check.Text("Name"), $"Service '{service.Name}' check"))),
        ];
    }

    /// <summary>The body of <c>agent/check/register</c>.</summary>
    public static NewCheck CheckOf(JsonFields body)
    {
        Require(body.Text("Name").Length > 0, "Missing check name");
        return CheckOf(body, Or(body.Text("ID"), Or(body.Text("CheckID"), body.Text("Name"))), body.Text("Name"));
    }

    /// <summary>A check of <c>catalog/register</c>. Nobody runs it.</summary>
    public static NewCheck ExternalCheckOf(JsonFields body)
    {
        var id = Or(body.Text("CheckID"), body.Text("Name"));
        Require(id.Length > 0, "Missing check name: a check needs CheckID or Name");
        Require(!body.RequireOwnScope().Has("ExposedPort"), "ExposedPort is not served");
        return new(
            new(id, body.Text("Name"), CheckKind.External)
            {
                Notes = body.Text("Notes"),
                Interval = body.Duration("Interval") ?? default,
                Timeout = body.Duration("Timeout") ?? default,
                ExternalType = body.Has("Type") ? body.Text("Type") : null,
                ExternalDefinition = body.Raw("Definition"),
            },
            CheckResult.Of(CheckResult.Parse(Or(body.Text("Status"), "critical")), body.Text("Output")));
    }

    private static NewCheck CheckOf(JsonFields body, string id, string name)
    {
        var other = OtherKinds.FirstOrDefault(body.Has);
        Require(other is null, $"Invalid check: {other} is not served, because no agent runs beside the service. Use TTL, HTTP or TCP");
        body.RequireOwnScope().RequireOnly(MembersOfCheck);
        var ttl = body.Duration("TTL") ?? TimeSpan.Zero;
        CheckKind[] kinds =
        [
            .. new[] { (CheckKind.Ttl, ttl > TimeSpan.Zero), (CheckKind.Http, body.Has("HTTP")), (CheckKind.Tcp, body.Has("TCP")) }
                .Where(static kind => kind.Item2).Select(static kind => kind.Item1),
        ];
        Require(kinds.Length == 1, "Invalid check: it needs exactly one of TTL, HTTP and TCP");
        var interval = kinds[0] == CheckKind.Ttl ? ttl : body.Duration("Interval") ?? TimeSpan.Zero;
        var timeout = kinds[0] == CheckKind.Ttl ? TimeSpan.Zero : body.Duration("Timeout") is { Ticks: > 0 } given ? given : DefaultTimeout;
        var deregisterAfter = body.Duration("DeregisterCriticalServiceAfter") ?? TimeSpan.Zero;
        Require(interval > TimeSpan.Zero, "Invalid check: Interval must be > 0 for HTTP or TCP checks");
        Require(
            interval <= CheckDefinition.MaxTime && timeout <= CheckDefinition.MaxTimeout,
            $"Invalid check: its times are at most {CheckDefinition.MaxTime.TotalHours}h, and Timeout 1m");
        var definition = new CheckDefinition(id, name, kinds[0])
        {
            Notes = body.Text("Notes"),
            Interval = Max(interval, CheckDefinition.MinTime),
            Timeout = timeout,
            MaxOutputLength = (int)body.Number("OutputMaxSize", int.MaxValue),
            DeregisterAfter = deregisterAfter == TimeSpan.Zero ? deregisterAfter : Max(deregisterAfter, CheckDefinition.MinDeregisterAfter),
            Probe = kinds[0] == CheckKind.Ttl ? null : ProbeOf(body, kinds[0]),
        };
        return new(definition, body.Has("Status") ? new(CheckResult.Parse(body.Text("Status")), "") : null);
    }

    private static Probe ProbeOf(JsonFields body, CheckKind kind)
    {
        var probe = new Probe(body.Text(kind == CheckKind.Http ? "HTTP" : "TCP"))
        {
            Method = Or(body.Text("Method"), "GET"),
            Header = body.TextsMap("Header"),
            Body = body.Text("Body"),
            FollowsRedirects = kind == CheckKind.Http && !body.Flag("DisableRedirects"),
            TlsSkipVerify = body.Flag("TLSSkipVerify"),
            TlsServerName = body.Text("TLSServerName"),
            SuccessBeforePassing = (int)body.Number("SuccessBeforePassing", int.MaxValue),
            FailuresBeforeCritical = (int)body.Number("FailuresBeforeCritical", int.MaxValue),
            FailuresBeforeWarning = (int)body.Number("FailuresBeforeWarning", int.MaxValue),
        };
        Require(
            Prober.DescribeProblem(kind, probe) is null && !body.Has("TCPUseTLS"),
            $"Invalid check: {Prober.DescribeProblem(kind, probe) ?? "TCPUseTLS is not served"}");
        return probe;
    }

    private static int PortOf(JsonFields body) => (int)body.Number("Port", ushort.MaxValue);

    private static string Or(string text, string otherwise) => text.Length > 0 ? text : otherwise;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw RefusedException.BadRequest(problem);
        }
    }
}
