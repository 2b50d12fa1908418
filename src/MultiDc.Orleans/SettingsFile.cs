using System.Text.Json;
using Microsoft.Extensions.Configuration;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Routing.Settings;

namespace MultiDc.OrleansApplications;

/// <summary>
/// Adds the file of <c>multidc app create</c> to the configuration. Neither may override the other: a process that took its keyspace from
/// an argument and its membership table from the file would join the live cluster with other data.
/// </summary>
internal static class SettingsFile
{
    private const string Setting = $"{ApplicationLayout.Section}:SettingsFile";

    /// <exception cref="OrleansConfigurationException">The file cannot be read, or contradicts the configuration.</exception>
    public static void Import(string file, IConfiguration configuration)
    {
        var imported = Read(file);
        if (imported.GetSection("MultiDc:Datacenters").Exists() && !string.IsNullOrEmpty(configuration.GetConnectionString("multidc")))
        {
            throw ApplicationSettings.Refuse($"both ConnectionStrings:multidc and {Setting} ({file}) name a system. Remove one of them");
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
                throw ApplicationSettings.Refuse(
                    $"{key} has different values in the application's configuration and in {file}{values}. Remove it from one of them");
            }
        }

        Add(missing, configuration);
    }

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
            throw ApplicationSettings.Refuse($"{Setting} cannot be read. 'multidc app create' writes this file. {exception.Message}");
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
