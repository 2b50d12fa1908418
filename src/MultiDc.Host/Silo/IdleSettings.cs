using Microsoft.Extensions.Configuration;
using MultiDc.Host.Consul;
using MultiDc.Host.NameServer;
using MultiDc.Host.Running;
using MultiDc.Host.Web;
using MultiDc.Routing.Settings;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Silo;

/// <summary>Finds the settings that <c>multidc run</c> would ignore.</summary>
internal static class IdleSettings
{
    // Applications read such variables, so operators expect that the executable does.
    private const string UsualPrefix = "MultiDc__";

    /// <summary>A warning for each variable that lacks the prefix. It never has the value, which can be a secret.</summary>
    public static IEnumerable<string> FindUnprefixedVariables() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(static name => name.StartsWith(UsualPrefix, StringComparison.OrdinalIgnoreCase))
        .Order(StringComparer.Ordinal)
        .Select(HasNoEffect);

    /// <summary>Finds the doubtful settings in the executable's own sections. The silo logs those in the section <c>MultiDc</c>.</summary>
    public static IEnumerable<DoubtfulSetting> FindDoubtful(
        IConfiguration configuration, SiloOptions silo, WebOptions? web, ConsulApiOptions? consul, DnsOptions? dns) =>
    [
        .. DoubtfulSetting.FindAll(configuration.GetSection("Silo"), silo),
        .. DoubtfulSetting.FindAll(configuration.GetSection("Web"), web ?? new WebOptions()),
        .. DoubtfulSetting.FindAll(configuration.GetSection(ConsulApiOptions.Section), consul ?? new ConsulApiOptions()),
        .. DoubtfulSetting.FindAll(configuration.GetSection(DnsOptions.Section), dns ?? new DnsOptions()),
    ];

    /// <summary>Finds those of security. A silo does not start with them.</summary>
    /// <param name="configuration">The whole configuration.</param>
    /// <param name="options">The options that were read from it.</param>
    /// <param name="areRead">False if a mistake has kept the options from being read.</param>
    /// <returns>A sentence for each, with the place where it belongs.</returns>
    public static IEnumerable<string> Find(IConfiguration configuration, MultiDcOptions options, bool areRead) =>
        SiloSecuritySettings.FindIdle(configuration, options, isShared: false)
            .Concat(areRead ? FindInVariables(new ConfigurationBuilder().AddEnvironmentVariables(UsualPrefix).Build(), options) : []);

    /// <param name="variables">The variables that begin with <c>MultiDc__</c>, without that.</param>
    /// <param name="options">The options of the silo.</param>
    internal static IEnumerable<string> FindInVariables(IConfiguration variables, MultiDcOptions options) =>
        from used in SiloSecuritySettings.UsedBy(options)
        let value = variables[used.Key]
        where used.Value is "" or "Report" && !string.IsNullOrEmpty(value)
            && !value.Equals("Off", StringComparison.OrdinalIgnoreCase) && !value.Equals(used.Value, StringComparison.OrdinalIgnoreCase)
        select HasNoEffect(UsualPrefix + used.Key.Replace(":", "__", StringComparison.Ordinal));

    private static string HasNoEffect(string name) =>
        $"the environment variable {name} has no effect. Name it {RunConfiguration.EnvironmentPrefix}{name}";
}
