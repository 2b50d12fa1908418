using Microsoft.Extensions.Configuration;
using MultiDc.CommandLine;
using MultiDc.Routing.Settings;

namespace MultiDc.Host.Running;

/// <summary>The configuration of <c>multidc run</c>, and its sources.</summary>
/// <param name="Values">All sources merged. Later ones override earlier ones.</param>
/// <param name="Sources">The sources in this order, for users.</param>
internal sealed record RunConfiguration(IConfiguration Values, IReadOnlyList<string> Sources)
{
    public const string EnvironmentPrefix = "MULTIDC_";
    private const string FileName = "appsettings.json";

    /// <summary>True if it is the configuration next to the executable, because the user has none.</summary>
    public bool IsForDevelopment => Sources is [var first, ..]
        && first.StartsWith($"{Path.Combine(AppContext.BaseDirectory, FileName)} (for development", StringComparison.Ordinal);

    // Warnings should mean trouble. At the usual level, these components also warn when all is well: about the type of garbage collector,
    // about the first period of a watchdog, about every retry, and about each connection that another datacenter has closed.
    private static readonly KeyValuePair<string, string?>[] Defaults =
    [
        new("Logging:LogLevel:Default", "Warning"),
        new("Logging:LogLevel:MultiDc.Audit", "Information"),
        new("Logging:LogLevel:MultiDc.Routing.Certificates", "Information"),
        new("Logging:LogLevel:MultiDc.Routing.Tls", "Information"),
        new("Logging:LogLevel:MultiDc.Server.Replicas.Founding.FirstStartNotice", "Information"),
        new("Logging:LogLevel:MultiDc.Server.Replicas.Replacements.GroupJoiner", "Information"),
        new("Logging:LogLevel:Orleans.Runtime.Messaging.Connection", "Error"),
        new("Logging:LogLevel:Orleans.Runtime.Messaging.ConnectionManager", "Warning"),
        new("Logging:LogLevel:Orleans.Runtime.Silo", "Error"),
        new("Logging:LogLevel:Orleans.Runtime.Watchdog", "Error"),
        new("Logging:LogLevel:Polly", "Error"),
    ];

    /// <summary>
    /// Reads <c>appsettings.json</c> in the working folder if it exists, then the given file, the environment, and the settings of the
    /// command line. If no file is meant for a silo and nothing lists datacenters, it uses the development configuration next to the
    /// executable.
    /// </summary>
    /// <param name="workingFolder">The working folder.</param>
    /// <param name="file">The file of <c>--config</c>. Null if none.</param>
    /// <param name="settings">The settings of <c>--set</c>.</param>
    /// <exception cref="CommandException">A file is missing or malformed.</exception>
    public static RunConfiguration Read(string workingFolder, string? file, IReadOnlyList<KeyValuePair<string, string?>> settings)
    {
        var files = new List<string>();
        if (Path.Combine(workingFolder, FileName) is var local && File.Exists(local))
        {
            files.Add(local);
        }

        if (file is not null)
        {
            files.Add(file);
        }

        var sources = files.ToList();
        if (file is null && !Override(new ConfigurationBuilder(), settings).GetSection("MultiDc:Datacenters").Exists()
            && !files.Exists(IsMeantForSilo))
        {
            var ignored = files.Count > 0 ? $"; {files[0]} has no section MultiDc" : "";
            files = [Path.Combine(AppContext.BaseDirectory, FileName)];
            sources = [$"{files[0]} (for development{ignored}; use --config for your own)"];
        }

        if (new ConfigurationBuilder().AddEnvironmentVariables(EnvironmentPrefix).Build().GetChildren().Any())
        {
            sources.Add($"environment variables {EnvironmentPrefix}*");
        }

        if (settings.Count > 0)
        {
            sources.Add("--set");
        }

        var builder = new ConfigurationBuilder().AddInMemoryCollection(Defaults);
        foreach (var path in files)
        {
            builder.Add(new NonEmptySettings(ConfigurationFile.Read(path)));
        }

        return new(Override(builder, settings), sources);
    }

    /// <summary>Adds the environment, and then the settings of <c>--set</c>.</summary>
    public static IConfiguration Override(IConfigurationBuilder files, IEnumerable<KeyValuePair<string, string?>> settings)
    {
        // If a setting is given several times, the last one counts, as with other options.
        var last = settings.GroupBy(static s => s.Key, StringComparer.OrdinalIgnoreCase).Select(static same => same.Last());
        var overrides = new ConfigurationBuilder().AddEnvironmentVariables(EnvironmentPrefix).AddInMemoryCollection(last).Build();

        // The only thing that an empty value may do is to close a port.
        return files.Add(new NonEmptySettings(overrides))
            .AddInMemoryCollection(
                last.Where(static one => one.Key.ToUpperInvariant() is "WEB:ADDRESS" or "CONSULAPI:ADDRESS" or "DNS:ADDRESS"))
            .Build();
    }

    // A web app has a file of the same name. But a silo's file with a misspelled section must not start a silo for development.
    private static bool IsMeantForSilo(string path) => ConfigurationFile.Read(path).GetChildren()
        .Select(static section => section.Key.ToUpperInvariant())
        .Any(static name => name is "SILO" or "CONSULAPI" || Spelling.DistanceOf(name, "MULTIDC") <= 2);
}
