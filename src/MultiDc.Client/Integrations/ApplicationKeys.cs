using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Grains;

namespace MultiDc.Client.Integrations;

/// <summary>Finds the application's name, which is the first part of every key, and checks the options that all parts have.</summary>
internal static class ApplicationKeys
{
    public const string Setting = "MultiDc:Application";

    public const string Unnamed = "default";

    /// <summary>The name from the code, otherwise from the configuration. Only development has a default; elsewhere it is null.</summary>
    public static string? NameOf(string? option, IConfiguration? configuration, IHostEnvironment? environment)
    {
        if (option is { Length: > 0 })
        {
            return option;
        }

        if (configuration?[Setting] is { Length: > 0 } setting)
        {
            return setting;
        }

        return environment?.IsDevelopment() == true ? Unnamed : null;
    }

    /// <summary>The connection string from the code, otherwise the named one of the configuration. Null if there is none.</summary>
    public static string? ConnectionOf(string? option, string? name, IConfiguration? configuration) =>
        option is { Length: > 0 } ? option
        : name is { Length: > 0 } && configuration?.GetConnectionString(name) is { Length: > 0 } setting ? setting
        : null;

    /// <summary>Describes what is wrong with the names.</summary>
    public static IEnumerable<string> Problems(string? keyspace, string? application, string? connectionName, string? connectionString)
    {
        if (connectionName is { Length: > 0 } && connectionString is null)
        {
            yield return $"MultiDc: the option ConnectionName needs the setting ConnectionStrings:{connectionName}, which is missing";
        }

        if (keyspace is null || !Names.IsKeyspace(keyspace) || Names.IsSystemKeyspace(keyspace))
        {
            yield return $"MultiDc: the option Keyspace is '{keyspace}'. Use {Names.Rule}, and no keyspace of the system";
        }

        if (application is null)
        {
            yield return "MultiDc: the application has no name, so it would share its keys with other applications. " +
                $"Set the option Application or the setting {Setting}, to the same name in all datacenters. " +
                "To keep the keys that it has written without a name, set the option of each feature, " +
                $"as in AddMultiDcCache(options => options.Application = \"{Unnamed}\")";
        }
        else if (application is not { Length: > 0 and <= Names.MaxLength }
            || !application.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_'))
        {
            yield return $"MultiDc: the option Application, or the setting {Setting}, is '{application}'. " +
                $"Use 1 to {Names.MaxLength} characters of a-z, A-Z, 0-9, '.', '-' and '_'";
        }
    }

    /// <summary>Describes what is wrong with the time to live of a lock.</summary>
    public static IEnumerable<string> LeaseProblems(TimeSpan timeToLive) =>
        timeToLive < LeaseLimits.MinTtl || timeToLive > TimeSpan.FromDays(1)
            ? [$"MultiDc: the option TimeToLive is {timeToLive}. Use 1 second to 24 hours"]
            : [];
}
