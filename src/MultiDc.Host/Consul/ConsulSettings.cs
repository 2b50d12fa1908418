using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Host.Web;
using MultiDc.Routing.Settings;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Consul;

/// <summary>The section <c>ConsulApi</c>, after it was checked.</summary>
/// <param name="Options">The section.</param>
/// <param name="Endpoint">Where the API listens.</param>
internal sealed record ConsulSettings(ConsulApiOptions Options, IPEndPoint Endpoint)
{
    /// <summary>The name of the setting with the address.</summary>
    public const string AddressName = $"{Section}:Address";

    private const string Section = ConsulApiOptions.Section;

    /// <summary>The files of its own certificate.</summary>
    public PortCertificate Certificate => new(Section, Options.CertificateFile, Options.KeyFile);

    /// <summary>Reads the section.</summary>
    /// <returns>Null if the API is off.</returns>
    /// <exception cref="OptionsValidationException">A setting is not valid. The messages are for operators.</exception>
    public static ConsulSettings? Read(IConfiguration configuration, MultiDcOptions multiDc)
    {
        var (section, options) = (configuration.GetSection(Section), new ConsulApiOptions());
        var problems = string.IsNullOrEmpty(section.Value) ? SettingsSection.Bind(section, options)
            : [SettingsSection.DescribeValue(section, typeof(ConsulApiOptions))];
        ConsulSettings? settings = null;
        if (problems.Count == 0 && options.Address.Length > 0)
        {
            settings = WebAddress.Parse(options.Address, ConsulApiOptions.DefaultAddress) is { } endpoint ? new(options, endpoint) : null;
            problems = settings is not null ? [.. settings.FindProblems(multiDc)]
                : [WebAddress.DescribeInvalid(AddressName, options.Address, ConsulApiOptions.DefaultAddress)];
        }

        return problems.Count > 0 ? throw new OptionsValidationException(Section, typeof(ConsulApiOptions), problems) : settings;
    }

    // MapMultiDcConsul checks its options too, but only when the silo runs already.
    private IEnumerable<string> FindProblems(MultiDcOptions multiDc)
    {
        foreach (var unprotected in SecurityRules.FindProblemsOfPort(multiDc, Endpoint.Address, AddressName))
        {
            yield return unprotected;
        }

        if (!Names.IsKeyspace(Options.Keyspace) || Names.IsSystemKeyspace(Options.Keyspace))
        {
            yield return $"{Section}:Keyspace '{Options.Keyspace}' cannot be the name of your keyspace. A name has {Names.Rule}";
        }

        if (multiDc.Keyspaces.FirstOrDefault(one => one.Name == Options.Keyspace) is { ShardCount: > 1 } sharded)
        {
            yield return $"{Section}:Keyspace '{Options.Keyspace}' must have one shard, "
                + $"but MultiDc:Keyspaces gives it {sharded.ShardCount}";
        }

        foreach (var network in Options.CheckNetworks.Where(static one => !IPNetwork.TryParse(one, out _)))
        {
            yield return $"{Section}:CheckNetworks: '{network}' is not a network, such as 10.1.0.0/16";
        }

        if (Certificate.DescribeProblem() is { } problem)
        {
            yield return problem;
        }
    }
}
