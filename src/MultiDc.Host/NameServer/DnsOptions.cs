using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Host.Web;
using MultiDc.Routing.Settings;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.NameServer;

/// <summary>The configuration section <c>Dns</c>: the port on which the silo tells where services are.</summary>
internal sealed class DnsOptions
{
    public const string Section = "Dns";
    public const string AddressName = $"{Section}:Address";

    /// <summary>Where it listens without another address, as Consul does.</summary>
    public const string DefaultAddress = "127.0.0.1:8600";

    /// <summary>
    /// The address and port for UDP and TCP, such as <c>127.0.0.1:8600</c>. Port 0 selects a free port. Default: none (disabled).
    /// </summary>
    public string Address { get; set => field = value ?? ""; } = "";

    /// <summary>The domain suffix that the DNS server answers for. Default: <c>consul</c>.</summary>
    public string Domain { get; set => field = value ?? ""; } = "consul";

    /// <summary>
    /// The user whose permissions apply to all queries. It is required if permissions are enforced, and has no effect otherwise.
    /// </summary>
    public string User { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The maximum number of queries per second from one client address. Further queries get <c>REFUSED</c>. Default: 10,000.
    /// </summary>
    public int MaxQueriesPerSecond { get; set; } = 10_000;

    internal IPEndPoint Endpoint => WebAddress.Parse(Address, DefaultAddress)!;

    internal string[] Zone => Domain.ToLowerInvariant().Trim('.').Split('.');

    /// <summary>Reads the section. Null if DNS is off.</summary>
    /// <exception cref="OptionsValidationException">A setting is not valid. The messages are for operators.</exception>
    public static DnsOptions? Read(IConfiguration configuration, MultiDcOptions multiDc)
    {
        var (section, options) = (configuration.GetSection(Section), new DnsOptions());
        var problems = string.IsNullOrEmpty(section.Value) ? SettingsSection.Bind(section, options)
            : [SettingsSection.DescribeValue(section, typeof(DnsOptions))];
        problems = problems.Count == 0 && options.Address.Length > 0 ? [.. options.FindProblems(multiDc)] : problems;
        return problems.Count > 0 ? throw new OptionsValidationException(Section, typeof(DnsOptions), problems)
            : options.Address.Length > 0 ? options : null;
    }

    private IEnumerable<string> FindProblems(MultiDcOptions multiDc) => new[]
    {
        WebAddress.Parse(Address, DefaultAddress) is { } endpoint
            ? SecurityRules.FindProblemsOfPort(multiDc, endpoint.Address, AddressName).FirstOrDefault()
            : WebAddress.DescribeInvalid(AddressName, Address, DefaultAddress),
        Domain.Length > 100 || DnsResponse.EncodeName(Zone) is null
            ? $"{Section}:Domain '{Domain}' is not a name of at most 100 letters, digits, '-' and '.', such as consul" : null,
        MaxQueriesPerSecond < 1 ? $"{Section}:MaxQueriesPerSecond must be at least 1" : null,
        multiDc.Access.Mode == AccessMode.Enforce && User.Length == 0
            ? $"permissions are enforced, but DNS queries are not authenticated. Name one in {Section}:User. Everybody who reaches the "
                + "port can find the services that this user may read"
            : null,
    }.OfType<string>();
}
