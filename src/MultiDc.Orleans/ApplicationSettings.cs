using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing.Settings;

namespace MultiDc.OrleansApplications;

/// <summary>The validated options of an application. They are read when it is registered, because they decide what is registered.</summary>
internal sealed record ApplicationSettings(ApplicationLayout Layout, MultiDcApplicationOptions Options)
{
    private const string Section = ApplicationLayout.Section;

    /// <summary>False if the section was missing. Orleans shows an empty configuration to a silo that is added with AddOrleans.</summary>
    public bool HasSection { get; private init; }

    /// <summary>True once Orleans' options have been built without a ClusterId of the application's own.</summary>
    public bool HasDerivedClusterId { get; set; }

    /// <exception cref="OrleansConfigurationException">A setting is wrong.</exception>
    public static ApplicationSettings Read(string name, IConfiguration configuration, Action<MultiDcApplicationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(configure);
        var options = Bind(configuration, configure);
        if (!string.IsNullOrEmpty(options.SettingsFile))
        {
            Import(options.SettingsFile, configuration);
            options = Bind(configuration, configure);
            RequireAsConfigured(configuration, nameof(options.Keyspace), options.Keyspace);
            RequireAsConfigured(configuration, nameof(options.MembershipKeyspace), options.MembershipKeyspace);
            RequireAsConfigured(configuration, nameof(options.ReminderKeyspace), options.ReminderKeyspace);
        }

        var layout = ApplicationLayout.Of(name, options.Keyspace, options.MembershipKeyspace, options.ReminderKeyspace);
        var settings = new ApplicationSettings(layout, options) { HasSection = configuration.GetSection(Section).Exists() };
        var problem = settings.Layout.DescribeProblem() ?? settings.DescribeProblem(configuration);
        return problem is null ? settings : throw Refuse(problem);
    }

    public static OrleansConfigurationException Refuse(string problem) => new($"UseMultiDcApplication: {problem.TrimEnd('.')}.");

    /// <summary>Null if the options are valid, and agree with the configuration.</summary>
    public string? DescribeProblem(IConfiguration configuration)
    {
        if (configuration["MultiDc:Application"] is { Length: > 0 } configured && configured != Layout.Name)
        {
            var remedy = string.IsNullOrEmpty(Options.SettingsFile)
                ? "Its keys begin with this name, so use the same one in both places"
                : $"Check that {Section}:SettingsFile is the file that 'multidc app create {Layout.Name}' has written";
            return $"the application is named '{Layout.Name}' here, but '{configured}' in the setting MultiDc:Application. {remedy}";
        }

        if (Options.RelayPort is < 1 or > IPEndPoint.MaxPort)
        {
            return $"{Section}:RelayPort is {Options.RelayPort}. Use 1 to {IPEndPoint.MaxPort}";
        }

        if (Options.AdvertisedRelayEndpoint is { Length: > 0 } text && !(IPEndPoint.TryParse(text, out var endpoint) && endpoint.Port > 0))
        {
            return $"{Section}:AdvertisedRelayEndpoint is '{text}'. Use an IP address and a port, such as 203.0.113.5:12111";
        }

        if (Options.StartupTimeout <= TimeSpan.Zero || Options.StartupTimeout > TimeSpan.FromDays(1))
        {
            return $"{Section}:StartupTimeout is {Options.StartupTimeout}. Use a positive time of at most one day";
        }

        return LocalDatacenter.DescribeAmbiguity(configuration);
    }

    private static void Import(string file, IConfiguration configuration)
    {
        try
        {
            SettingsFile.Import(file, configuration);
        }
        catch (OptionsValidationException exception)
        {
            throw Refuse(exception.Message);
        }
    }

    // Code must not contradict the settings file either.
    private static void RequireAsConfigured(IConfiguration configuration, string name, string? used)
    {
        if (configuration[$"{Section}:{name}"] is { Length: > 0 } configured && configured != used)
        {
            throw Refuse($"{Section}:{name} is '{configured}' with the settings file, but '{used}' in code. Remove it from the code");
        }
    }

    private static MultiDcApplicationOptions Bind(IConfiguration configuration, Action<MultiDcApplicationOptions> configure)
    {
        var section = configuration.GetSection(Section);
        string[] known = [.. typeof(MultiDcApplicationOptions).GetProperties().Select(static property => property.Name)];

        // A misspelled Keyspace would silently mean other data.
        if (section.GetChildren().FirstOrDefault(child => !known.Contains(child.Key, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw Refuse($"{unknown.Path} is not a setting. Known settings: {string.Join(", ", known)}");
        }

        var options = new MultiDcApplicationOptions();
        try
        {
            DoubtfulSetting.Prepare(section, options, ignoresEmptyModes: true).Bind(options);
        }
        catch (InvalidOperationException exception)
        {
            throw Refuse(exception.Message);
        }

        options.SettingsFile ??= SettingsFile.Find(configuration);
        configure(options);
        return options;
    }
}
