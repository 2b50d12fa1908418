using System.CommandLine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.CommandLine.Output;
using MultiDc.Routing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Settings;
using MultiDc.Routing.Tls;

namespace MultiDc.CommandLine;

/// <summary>The options that every command which talks to a running MultiDc has: where it is, how long to wait, how to answer.</summary>
internal sealed class ConnectOptions
{
    public const string DefaultGateway = "127.0.0.1:30000";

    private const string ConfigVariable = "MULTIDC_CONFIG";
    private const string ConnectionVariable = "MULTIDC_CONNECTION";

    private readonly HashSet<string> reportedSettings = [];

    private readonly Option<string[]> gateway = new("--gateway", "-g")
    {
        Description = "A datacenter and the address of one of its gateways. Can be specified more than once; the first is tried first. One "
            + "datacenter is enough, because it forwards requests to the others. If you omit the name, the gateway supplies it. Default: "
            + $"the connection string in {ConnectionVariable}, or a playground on its default ports, or dc1={DefaultGateway}",
        HelpName = "datacenter=host:port",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<FileInfo?> config = new("--config", "-c")
    {
        Description = "A JSON file whose MultiDc section lists the datacenters, as an alternative to --gateway. You can use a silo's "
            + $"configuration file. Default: the path in {ConfigVariable}.",
        HelpName = "file",
    };

    private readonly Option<string?> clusterId = new("--cluster-id")
    {
        Description = "The name of the system (MultiDc:ClusterId). The command refuses to connect to any other system. Default: any "
            + "system.",
        HelpName = "name",
    };

    private readonly Option<FileInfo?> ca = new("--ca")
    {
        Description = "The CA certificates to trust when the system uses TLS. 'multidc certs' creates this file. Default: those in the "
            + "configuration file or connection string. If that has no TLS settings, the path in MULTIDC_CA.",
        HelpName = "file",
    };

    private readonly Option<FileInfo?> identity = new("--identity")
    {
        Description = "Your client certificate and private key, when the system uses TLS. Default: the certificate in the configuration "
            + "file or connection string. If that has no TLS settings, the path in MULTIDC_IDENTITY.",
        HelpName = "file",
    };

    private readonly Option<FileInfo?> identityKey = new("--identity-key")
    {
        Description = "The private key, if it is not in the --identity file.",
        HelpName = "file",
    };

    private readonly Option<string?> serverName = new("--server-name")
    {
        Description = "The DNS name in the silos' certificates, such as 'multidc-{datacenter}.example.com', if your company's CA has "
            + $"issued them. Default: {ServerNames.DefaultPattern}",
        HelpName = "pattern",
    };

    private readonly Option<string?> datacenter =
        new("--datacenter", "-d") { Description = "The datacenter to contact first. Default: the first one listed.", HelpName = "name" };

    private readonly Option<double> timeoutSeconds = DurationOption.Create(
        "--timeout",
        "The timeout. For 'load', 'scan', 'bench', 'backup', 'export' and 'delete --prefix', it applies to each row, page, operation or "
            + "key.",
        TimeUnit.Seconds, 10, 0.001, 3600);

    private readonly Option<bool> json = new("--json") { Description = "Print the output as JSON, one object per line." };

    private readonly Surroundings surroundings;
    private readonly bool hasOthers;

    public ConnectOptions(Surroundings surroundings) => this.surroundings = surroundings;

    /// <summary>For a command that also takes gateways without the name of a datacenter, see <see cref="OthersOf"/>.</summary>
    /// <param name="surroundings">The process.</param>
    /// <param name="gatewayDescription">Describes both.</param>
    public ConnectOptions(Surroundings surroundings, string gatewayDescription)
        : this(surroundings)
    {
        hasOthers = true;
        (gateway.Description, gateway.HelpName) = (gatewayDescription, "host:port");
    }

    private Option[] OfConnection => [gateway, config, clusterId, ca, identity, identityKey, serverName, datacenter, timeoutSeconds];

    /// <summary>The gateways without the name of a datacenter. The command does not connect to them.</summary>
    public IEnumerable<string> OthersOf(ParseResult parsed) => (parsed.GetValue(gateway) ?? []).Where(IsOther);

    public void AddTo(Command command)
    {
        foreach (var option in OfConnection.Append(json))
        {
            command.Add(option);
        }
    }

    public TimeSpan TimeoutOf(ParseResult parsed) =>
        parsed.GetResult(timeoutSeconds) is not { Implicit: false } && AddressOf(parsed).Connection is { } text
            ? FromConnectionString(text).DefaultTimeout
            : TimeSpan.FromSeconds(parsed.GetValue(timeoutSeconds));

    /// <summary>The configuration file that names the system. Null if none does.</summary>
    public FileInfo? ConfigOf(ParseResult parsed) => AddressOf(parsed).File;

    /// <summary>True if the user has given only the addresses of gateways.</summary>
    public bool NamesNoDatacenter(ParseResult parsed) => parsed.GetValue(datacenter) is null
        && AddressOf(parsed).Gateways is [_, ..] given && !given.Any(static text => text.Contains('=', StringComparison.Ordinal));

    public bool IsJson(ParseResult parsed) => parsed.GetValue(json);

    /// <summary>
    /// The options that the user gave, with a space before each. With them, another command reaches the same system.
    /// </summary>
    public string Repeat(ParseResult parsed) => string.Concat(
        OfConnection.SelectMany(
            option => parsed.GetResult(option) is { Implicit: false } given ? given.Tokens : [],
            static (option, token) => $" {option.Name} {Shown.Argument(token.Value)}"));

    /// <summary>Where the datacenters are; the own one has a gateway.</summary>
    /// <exception cref="CommandException">The options or the configuration cannot work.</exception>
    public MultiDcTopologyOptions TopologyOf(ParseResult parsed)
    {
        var (gateways, file, connection) = AddressOf(parsed);
        var topology = file is not null ? FromFile(file.FullName, parsed.GetValue(datacenter))
            : connection is not null ? FromConnectionString(connection)
            : gateways.Length == 0 ? FromGateways(LocalPlayground.FindSystem().Split('=', 2)[1].Split(','), "dc1")
            : FromGateways(gateways, parsed.GetValue(datacenter) ?? "dc1");
        topology.ClusterId = parsed.GetValue(clusterId) ?? topology.ClusterId;
        if (parsed.GetValue(datacenter) is { } first)
        {
            topology.Datacenter = topology.Datacenters.Any(known => known.Name == first) ? first : throw NoSuchDatacenter(topology, first);
        }

        SetTls(topology.Tls, parsed);
        string[] problems =
        [
            .. TopologyValidation.Problems(topology),
            .. topology.Tls.Problems(CertificateDemand.OfClient, TimeProvider.System.GetUtcNow()),
            .. file is null ? [] : ClientSection.FindIdleSecurity(ConfigurationFile.Read(file.FullName), topology.Tls),
        ];
        return problems.Length == 0 ? topology
            : file is null ? throw new CommandException(ExitCode.WrongUsage, string.Join(Environment.NewLine, problems))
            : throw new CommandException(
                ExitCode.WrongConfiguration,
                string.Join(Environment.NewLine, IgnoredSettings(file.FullName).Union(problems).Select(problem => $"{file}: {problem}")));
    }

    // One source names the system. To mix them could send a write to a system that nobody has meant.
    private (string[] Gateways, FileInfo? File, string? Connection) AddressOf(ParseResult parsed)
    {
        string[] gateways = [.. (parsed.GetValue(gateway) ?? []).Where(text => !IsOther(text))];
        return (gateways, parsed.GetValue(config), VariableOf(ConfigVariable), VariableOf(ConnectionVariable)) switch
        {
            ([_, ..], not null, _, _) => throw new CommandException(ExitCode.WrongUsage, "specify either --config or --gateway, not both"),
            ([_, ..], _, _, _) => (gateways, null, null),
            (_, { } file, _, _) => ([], file, null),
            (_, _, not null, not null) => throw new CommandException(
                ExitCode.WrongConfiguration, $"set either {ConfigVariable} or {ConnectionVariable}, not both"),
            (_, _, { } path, _) => File.Exists(path) ? ([], new FileInfo(path), null)
                : throw new CommandException(ExitCode.WrongConfiguration, $"{ConfigVariable} names a file that does not exist: {path}"),
            (_, _, _, var text) => ([], null, text),
        };
    }

    private string? VariableOf(string name) => surroundings.Variable(name) is { Length: > 0 } value ? value : null;

    // These variables are for those who always talk to the same system, so a file or a connection string with TLS overrides them.
    private void SetTls(TlsSettings tls, ParseResult parsed)
    {
        var isSet = tls.CaFile.Length > 0 || tls.CertificateFile.Length > 0;
        tls.CaFile = parsed.GetValue(ca)?.FullName ?? (isSet ? tls.CaFile : VariableOf("MULTIDC_CA") ?? "");
        if ((parsed.GetValue(identity)?.FullName ?? (isSet ? null : VariableOf("MULTIDC_IDENTITY"))) is { } file)
        {
            (tls.CertificateFile, tls.KeyFile) = (file, "");
        }

        tls.KeyFile = parsed.GetValue(identityKey)?.FullName ?? tls.KeyFile;
        tls.ServerName = parsed.GetValue(serverName) ?? tls.ServerName;
    }

    private bool IsOther(string text) => hasOthers && !text.Contains('=', StringComparison.Ordinal);

    // Unknown settings are no error, but may be the cause of one.
    private static IReadOnlyList<string> IgnoredSettings(string path) => SettingsSection.Ignored(
        ConfigurationFile.Read(path).GetSection("MultiDc"), typeof(MultiDcClientOptions), ClientSection.SettingsOfSilos);

    private static CommandException NoSuchDatacenter(MultiDcTopologyOptions topology, string name)
    {
        var known = string.Join(", ", topology.Datacenters.Select(static datacenter => $"'{datacenter.Name}'"));
        return new(ExitCode.WrongUsage,
            $"--datacenter '{name}' is not one of {known}: name its gateway too, as in --gateway {name}=host:port");
    }

    private static MultiDcClientOptions FromConnectionString(string text)
    {
        var options = new MultiDcClientOptions();
        try
        {
            ConnectionString.Apply(text, options, ConnectionVariable);
            return options;
        }
        catch (OptionsValidationException exception)
        {
            throw new CommandException(ExitCode.WrongConfiguration, exception.Message, exception);
        }
    }

    // As in a connection string, an address without a name belongs to the own datacenter.
    private static MultiDcTopologyOptions FromGateways(IEnumerable<string> gateways, string own)
    {
        var topology = new MultiDcTopologyOptions();
        foreach (var text in gateways)
        {
            var named = !text.Contains('=') && TopologyValidation.TryParseGateway(text, out _, out _) ? $"{own}={text}" : text;
            if (named.Split('=', 2) is not [{ Length: > 0 } name, { Length: > 0 } address])
            {
                throw new CommandException(
                    ExitCode.WrongUsage, $"--gateway '{text}' is not of the form datacenter=host:port, or host:port");
            }

            var known = topology.Datacenters.FirstOrDefault(d => d.Name == name);
            if (known is null)
            {
                topology.Datacenters.Add(known = new() { Name = name });
            }

            known.Gateways.Add(address);
        }

        topology.Datacenter = topology.Datacenters[0].Name;
        return topology;
    }

    /// <summary>The system that a configuration file describes.</summary>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public MultiDcTopologyOptions FromFile(string path, string? own)
    {
        var configuration = ConfigurationFile.Read(path);
        var topology = new MultiDcTopologyOptions();
        var silo = new SiloGateway();
        try
        {
            Bind(configuration.GetSection("MultiDc"), topology);
            Bind(configuration.GetSection("Silo"), silo);
        }
        catch (InvalidOperationException exception)
        {
            throw new CommandException(ExitCode.WrongConfiguration, $"{path}: {exception.Message}", exception);
        }

        // A file that the silos of all datacenters share does not name a local one.
        if (string.IsNullOrEmpty(topology.Datacenter) && topology.Datacenters.FirstOrDefault(static d => d.Gateways.Count > 0) is { } first)
        {
            topology.Datacenter = first.Name;
        }

        // A silo need not list its own gateways, so its configuration tells them elsewhere.
        if (topology.Datacenters.FirstOrDefault(d => d.Name == topology.Datacenter) is { Gateways.Count: 0 } host)
        {
            var address = silo.ListenAddress is null or "" or "::" or "0.0.0.0" ? silo.Address : silo.ListenAddress;
            host.Gateways.Add($"{address}:{silo.GatewayPort}");
        }

        if (own is not null && topology.Datacenters.FirstOrDefault(d => d.Name == own) is { Gateways.Count: 0 })
        {
            throw new CommandException(ExitCode.WrongConfiguration, $"{path}: datacenter '{own}' lists no gateways, so it cannot be asked first");
        }

        return topology;
    }

    private void Bind(IConfigurationSection section, object options)
    {
        DoubtfulSetting.Prepare(section, options).Bind(options);
        foreach (var setting in DoubtfulSetting.FindAll(section, options))
        {
            // Some commands read the file twice.
            if (reportedSettings.Add(setting.Path))
            {
                surroundings.Error.WriteLine($"multidc: {setting.Warning}");
            }
        }
    }

    /// <summary>What the configuration of a silo says of its gateway, and what holds when it says nothing.</summary>
    private sealed class SiloGateway
    {
        public string Address { get; set; } = "127.0.0.1";

        public string? ListenAddress { get; set; }

        public int GatewayPort { get; set; } = 30000;
    }
}
