using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>
/// Adds the file of <c>multidc app create</c> to the configuration. Neither may override the other: a process that took its keyspace from
/// an argument and its membership table from the file would join the live cluster with other data.
/// </summary>
internal static class SettingsFile
{
    public const string Setting = "MultiDc:Orleans:SettingsFile";

    private const string Variable = "MultiDc__Orleans__SettingsFile";

    /// <summary>The last source of a process that runs no application, but may share the environment and appsettings.json of one.</summary>
    public static IEnumerable<KeyValuePair<string, string?>> NoApplication =>
        [new(Setting, ""), new($"ConnectionStrings:{ClientConfiguration.DefaultName}", null)];

    /// <summary>The file that a host's configuration or the environment names. Null or empty if there is none.</summary>
    public static string? Find(IConfiguration? configuration)
    {
        // The empty configuration of AddOrleans cannot take the file's settings.
        if (configuration is null || (configuration is IConfigurationRoot root && !root.Providers.Any()))
        {
            return null;
        }

        // A plain HostBuilder does not read environment variables.
        return configuration[Setting] ?? Environment.GetEnvironmentVariable(Variable);
    }

    /// <summary>Imports the file that <see cref="Find"/> returns, if any. The call can be repeated.</summary>
    /// <inheritdoc cref="Import(string, IConfiguration, string)" path="/exception"/>
    public static void Import(IConfiguration? configuration, string connectionName = ClientConfiguration.DefaultName)
    {
        if (configuration is not null && Find(configuration) is { Length: > 0 } file)
        {
            Import(file, configuration, connectionName);
        }
    }

    /// <exception cref="OptionsValidationException">The file cannot be read, or contradicts the configuration.</exception>
    public static void Import(string file, IConfiguration configuration, string connectionName = ClientConfiguration.DefaultName)
    {
        var imported = Read(file);
        if (imported.GetSection("MultiDc:Datacenters").Exists() && !string.IsNullOrEmpty(configuration.GetConnectionString(connectionName)))
        {
            throw Refuse($"both ConnectionStrings:{connectionName} and {Setting} ({file}) name a system. Remove one of them");
        }

        var missing = new Dictionary<string, string?>();
        foreach (var (key, value) in imported.AsEnumerable().Where(static one => one.Value is not null))
        {
            var configured = configuration[key];
            if (string.IsNullOrEmpty(configured))
            {
                missing.Add(key, value);
            }
            else if (configured != value)
            {
                // The message ends up in logs.
                var values = key.Contains("Password", StringComparison.OrdinalIgnoreCase) ? "" : $" ('{configured}' and '{value}')";
                throw Refuse(
                    $"{key} has different values in the application's configuration and in {file}{values}. Remove it from one of them");
            }
        }

        if (missing.Count > 0)
        {
            Add(missing, configuration);
        }
    }

    private static OptionsValidationException Refuse(string problem) => new("MultiDc", typeof(MultiDcClientOptions), [problem]);

    private static IConfigurationRoot Read(string file)
    {
        try
        {
            using var stream = File.OpenRead(file);
            var imported = new ConfigurationBuilder().AddJsonStream(stream).Build();
            ConfigFolder.Expand(imported, file);
            return imported;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException or JsonException)
        {
            throw Refuse($"{Setting} cannot be read. 'multidc app create' writes this file. {exception.Message}");
        }
    }

    private static void Add(Dictionary<string, string?> values, IConfiguration configuration)
    {
        if (configuration is IConfigurationBuilder sources)
        {
            sources.AddInMemoryCollection(values);
            return;
        }

        // The configuration of an IHostBuilder is already built, but can still be written.
        foreach (var (key, value) in values)
        {
            configuration[key] = value;
        }
    }
}
