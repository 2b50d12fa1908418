using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Routing.Settings;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Hosting;

/// <summary>The settings of a silo, from the configuration section <c>MultiDc</c> and from code.</summary>
/// <param name="Options">The options of the silo.</param>
/// <param name="Client">The options of the client for the silo's grains and endpoints.</param>
/// <param name="IsForDevelopment">True if no system is named. The silo is then the only one of a datacenter for development.</param>
internal sealed record SiloSettings(MultiDcOptions Options, MultiDcClientOptions Client, bool IsForDevelopment)
{
    // The same name as that of 'multidc run' without configuration, so that clients find either.
    private const string DevelopmentDatacenter = "dc1";

    /// <summary>The settings that had no value in the configuration.</summary>
    internal IReadOnlyList<DoubtfulSetting> DoubtfulSettings { get; private init; } = [];

    /// <summary>Reads the section. <paramref name="configure"/> can override it.</summary>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static SiloSettings Read(IConfiguration configuration, Action<MultiDcOptions> configure)
    {
        RequireNoOtherSystem(configuration);
        var (options, client) = (new MultiDcOptions(), new MultiDcClientOptions());
        var section = configuration.GetSection("MultiDc");
        Require(Bind(section, options, typeof(MultiDcClientOptions)));
        Require(SettingsSection.Bind(section, client, typeof(MultiDcOptions)));

        var hasConfiguredFolder = !string.IsNullOrEmpty(options.DataFolder);
        var (keyspaces, preferred) = (options.Keyspaces.ToArray(), options.PreferredLeaderDatacenters.ToArray());
        LastWord.Configure(options, configure);
        LastWord.RemoveReplaced(options.Keyspaces, keyspaces, static keyspace => keyspace.Name);
        LastWord.RemoveReplaced(options.PreferredLeaderDatacenters, preferred, static name => name);
        foreach (var empty in options.Access.OrleansInterfaces.Where(string.IsNullOrEmpty).ToArray())
        {
            options.Access.OrleansInterfaces.Remove(empty);
        }

        SecurityRules.ApplyDefaults(options);
        Require([.. SiloSecuritySettings.FindIdle(configuration, options, isShared: true)]);
        if (options.Keyspaces.Count == 0)
        {
            options.Keyspaces.Add(new() { Name = "default" });
        }

        var isForDevelopment = !hasConfiguredFolder && NamesNoSystem(options);
        if (isForDevelopment)
        {
            options.Datacenter = DevelopmentDatacenter;
            options.Datacenters.Add(new() { Name = DevelopmentDatacenter });
            options.DataFolder = Path.GetFullPath(
                string.IsNullOrEmpty(options.DataFolder) ? Path.Combine("data", DevelopmentDatacenter) : options.DataFolder);
        }

        var problems = new MultiDcOptionsValidator().Validate(null, options) is { Failed: true } invalid ? invalid.Failures : [];
        Require([.. problems, .. MultiDcClientServices.Problems(client)], prefix: "");
        var doubtful = DoubtfulSetting.FindAll(section, options).UnionBy(DoubtfulSetting.FindAll(section, client), static one => one.Path);
        return new(options, client, isForDevelopment)
        {
            DoubtfulSettings = [.. doubtful],
        };
    }

    /// <summary>Sets the options from the section, and returns the problems.</summary>
    public static IReadOnlyList<string> Bind(IConfigurationSection section, MultiDcOptions options, params Type[] others)
    {
        var problems = SettingsSection.Bind(section, options, others);

        foreach (var empty in options.Backup.KeyFiles.Where(string.IsNullOrEmpty).ToArray())
        {
            options.Backup.KeyFiles.Remove(empty);
        }

        // The binder also writes defaults back. They would no longer follow TLS, or a limit that is set later.
        options.Access.HasMode = !string.IsNullOrEmpty(section["Access:Mode"]);
        var sizes = options.Sizes;
        options.Sizes = new(
            sizes.LimitBytes,
            IfGiven(nameof(options.StoreCacheBytes), sizes.CacheBytes),
            IfGiven(nameof(options.LogMemoryBytes), sizes.LogBytes),
            IfGiven(nameof(options.RefillLogBytes), sizes.RefillBytes),
            IfGiven(nameof(options.WatchHistoryBytes), sizes.WatchBytes));
        return problems;

        long? IfGiven(string name, long? bytes) => string.IsNullOrWhiteSpace(section[name]) ? null : bytes;
    }

    /// <summary>The silo's own client would take the writes that were meant for that system.</summary>
    /// <exception cref="OptionsValidationException">A connection string or a settings file names a system.</exception>
    public static void RequireNoOtherSystem(IConfiguration? configuration)
    {
        const string Text = $"ConnectionStrings:{ClientConfiguration.DefaultName}";
        foreach (var (setting, value) in new[] { (Text, configuration?[Text]), (SettingsFile.Setting, SettingsFile.Find(configuration)) })
        {
            if (!string.IsNullOrEmpty(value))
            {
                Require([$"{setting} names a system, but this silo calls UseMultiDc() and would store the data itself. To use that system, "
                    + "remove the call. To host MultiDc here, remove the setting"]);
            }
        }
    }

    // Each of these settings counts, and a folder in the configuration. Otherwise a silo that has lost a part of its configuration would
    // start as another system. A folder in code does not count: StoreCheck looks into it.
    private static bool NamesNoSystem(MultiDcOptions options) =>
        options is { Datacenter: "", Datacenters.Count: 0, SiloKey: "" }
        && options.ClusterId == new MultiDcOptions().ClusterId;

    private static void Require(IReadOnlyCollection<string> problems, string prefix = "MultiDc options: ")
    {
        if (problems.Count > 0)
        {
            throw new OptionsValidationException("MultiDc", typeof(MultiDcOptions), problems.Select(problem => prefix + problem));
        }
    }
}
