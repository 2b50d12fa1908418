using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Backup.Scheduling;
using MultiDc.Host.Backups;
using MultiDc.Routing.Settings;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Storage.Postgres;
using Npgsql;
using StackExchange.Redis;

namespace MultiDc.Host.Silo;

/// <summary>Reads the sections <c>MultiDc</c> and <c>Silo</c>. Unknown settings are errors.</summary>
internal static class SiloConfiguration
{
    private static readonly TimeSpan ShortestMembershipTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestMembershipTime = TimeSpan.FromMinutes(1);

    /// <exception cref="OptionsValidationException">
    /// A setting is unknown or not valid. The exception lists all problems, for operators.
    /// </exception>
    public static (MultiDcOptions MultiDc, SiloOptions Silo) Read(IConfiguration configuration)
    {
        var multiDc = new MultiDcOptions();
        var silo = new SiloOptions();
        string[] problems =
        [
            .. SiloSettings.Bind(configuration.GetSection("MultiDc"), multiDc),
            .. SettingsSection.Bind(configuration.GetSection("Silo"), silo),
        ];
        SecurityRules.ApplyDefaults(multiDc);
        problems = [.. IdleSettings.Find(configuration, multiDc, problems.Length == 0), .. problems];
        if (problems.Length == 0)
        {
            problems = [.. silo.Store == SiloStore.Embedded ? Problems(multiDc) : [], .. Problems(silo)];
        }

        if (problems.Length == 0)
        {
            problems = [.. SecurityRules.FindProblemsOfPort(multiDc, silo.ListensOn, silo.ListenSetting)];
        }

        if (problems.Length == 0 && BackupSilo.SettingsOf(multiDc) is { } backups)
        {
            BackupPlan.Read(backups, BucketOptions.Providers);
        }

        if (problems.Length == 0 && silo.Store == SiloStore.Postgres)
        {
            // The store and the grain storage both connect with this string.
            silo.Postgres = PostgresTls.Read(silo.Postgres, multiDc.Tls.IsOn ? SslMode.VerifyFull : SslMode.Prefer).ConnectionString;
        }

        return problems.Length == 0 ? (multiDc, silo) : throw new OptionsValidationException("Silo", typeof(SiloOptions), problems);
    }

    private static IEnumerable<string> Problems(MultiDcOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.DataFolder))
        {
            yield return "MultiDc:DataFolder is empty: name the folder of the silo's store";
        }
    }

    private static IEnumerable<string> Problems(SiloOptions options)
    {
        if (!IPAddress.TryParse(options.Address, out var address))
        {
            yield return $"Silo:Address '{options.Address}' is not an IP address";
        }
        else if (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        {
            yield return $"Silo:Address '{options.Address}' is not an address that other silos can reach. Set it to this machine's "
                + $"address, and set Silo:ListenAddress to {options.Address}";
        }

        if (options.ListenAddress.Length > 0 && !IPAddress.TryParse(options.ListenAddress, out _))
        {
            yield return $"Silo:ListenAddress '{options.ListenAddress}' is not an IP address, such as 0.0.0.0 or ::";
        }

        if (options.Clustering == SiloClustering.Single && options.PrimarySiloPort is { } primary && primary != options.SiloPort)
        {
            yield return $"Silo:PrimarySiloPort names another silo, but {SingleSilo.Remedy}";
        }

        foreach (var (name, port) in new[] { ("SiloPort", options.SiloPort), ("GatewayPort", options.GatewayPort), ("PrimarySiloPort", options.PrimarySiloPort ?? 1) })
        {
            if (port is < 1 or > IPEndPoint.MaxPort)
            {
                yield return $"Silo:{name} {port} is not within 1 to {IPEndPoint.MaxPort}";
            }
        }

        if (options.SiloPort == options.GatewayPort)
        {
            yield return $"Silo:SiloPort and Silo:GatewayPort are both {options.SiloPort}";
        }

        foreach (var (name, time) in new[]
        {
            (nameof(options.ProbeTimeout), options.ProbeTimeout),
            (nameof(options.MembershipRefreshPeriod), options.MembershipRefreshPeriod),
            (nameof(options.IAmAlivePeriod), options.IAmAlivePeriod),
        })
        {
            if (time < ShortestMembershipTime || time > LongestMembershipTime)
            {
                yield return $"Silo:{name} {time} is not within {ShortestMembershipTime} and {LongestMembershipTime}";
            }
        }

        if (options.MissedProbes is < 1 or > 10)
        {
            yield return $"Silo:MissedProbes {options.MissedProbes} is not within 1 to 10";
        }

        if (options.Clustering == SiloClustering.Redis && DescribeRedisProblem(options.Redis) is { } problem)
        {
            yield return problem;
        }

        if (options.Store == SiloStore.Postgres && DescribePostgresProblem(options.Postgres) is { } unusable)
        {
            yield return unusable;
        }
    }

    private static string? DescribePostgresProblem(string postgres)
    {
        const string Empty = "Silo:Postgres is empty: give the database, such as Host=db;Database=shop;Username=shop, or set Silo:Store to Embedded";
        if (string.IsNullOrWhiteSpace(postgres))
        {
            return Empty;
        }

        try
        {
            new PostgresReplicaStoreOptions { ConnectionString = postgres, ClusterId = "any" }.Validate();
            return null;
        }
        catch (ArgumentException)
        {
            // Do not print any part of the text, because it may contain a password.
            return "Silo:Postgres cannot be read: it is a list of keyword=value pairs of Npgsql, with a Host";
        }
    }

    private static string? DescribeRedisProblem(string redis)
    {
        const string Empty = "Silo:Redis is empty: give Redis' host:port, or set Silo:Clustering to Single";
        if (string.IsNullOrWhiteSpace(redis))
        {
            return Empty;
        }

        try
        {
            return ConfigurationOptions.Parse(redis).EndPoints.Count > 0 ? null : Empty;
        }
        catch (ArgumentException)
        {
            // The message quotes the unknown keyword, which is a part of the password if that contains a comma.
            return "Silo:Redis cannot be read: it is host:port, followed by options of StackExchange.Redis, such as ,password=...";
        }
    }
}
