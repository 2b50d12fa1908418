using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Doctor;

/// <summary>What the configuration names, and the services around the silos: gateways, Redis, backups.</summary>
internal static class ConfigurationChecks
{
    public const string RemedyForRelease = "Follow the upgrade guide: docs/operate/upgrading.md";

    public static string RemedyForRefusal(string refusal) => SiloProtocol.IsRefusal(refusal)
        ? RemedyForRelease
        : "Correct the certificate, CA file or setting that the message names: docs/reference/security.md#tls-error-messages";

    public static IEnumerable<Finding> Of(SystemFacts facts) =>
        OfConnection(facts).Concat(OfRedis(facts.Redis)).Concat(facts.Backups is { } backups ? OfBackups(facts, backups) : []);

    private static IEnumerable<Finding> OfConnection(SystemFacts facts)
    {
        if (facts.Silence is { } silence)
        {
            yield return new(
                Severity.Critical, Check.Connection, silence, "Start the silos, and check --gateway or --config and the network");
        }

        if (facts.WrongSettings.Count > 0)
        {
            yield return new(
                Severity.Critical, Check.Settings,
                $"A silo with this configuration does not start: {string.Join("; ", facts.WrongSettings)}",
                "Correct the --config file before restarting the silo. If the silo is started with --set options or MULTIDC_ environment "
                + "variables, pass the same ones to doctor");
        }

        foreach (var silent in facts.SilentGateways.Where(static one => one.NameProblem is not null))
        {
            yield return new(
                Severity.Warning, Check.Gateways,
                $"The gateway {silent.Gateway} of {silent.Datacenter} cannot be resolved: {silent.NameProblem}",
                "Correct MultiDc:Datacenters, or the name servers");
        }

        foreach (var refused in facts.SilentGateways.Where(static one => one.Refusal is not null))
        {
            yield return new(
                Severity.Warning, Check.Gateways,
                $"The gateway {refused.Gateway} of {refused.Datacenter} is running, but this command cannot use it: {refused.Refusal}",
                RemedyForRefusal(refused.Refusal!));
        }

        // If a whole datacenter is silent, another finding says so.
        string[] addresses =
        [
            .. facts.SilentGateways
                .Where(static silent => silent is { NameProblem: null, Refusal: null })
                .Where(silent => facts.Datacenters.Any(one => one.Name == silent.Datacenter && one.IsUp))
                .Select(static silent => $"{silent.Gateway} ({silent.Datacenter})"),
        ];
        if (addresses.Length > 0)
        {
            yield return new(
                Severity.Warning, Check.Gateways,
                $"No response from {Examination.Name(addresses)}. The configuration lists {(addresses.Length == 1 ? "it" : "them")} as "
                + (addresses.Length == 1 ? "a gateway" : "gateways"),
                "Start the silo there, correct MultiDc:Datacenters, or open the firewall");
        }
    }

    private static IEnumerable<Finding> OfRedis(RedisFacts? redis)
    {
        if (redis is null)
        {
            yield break;
        }

        var name = $"The Redis of {redis.Datacenter} at {redis.Host}:{redis.Port}";
        var set = $"redis-cli -h {redis.Host} -p {redis.Port} config set";
        if (redis.IsSilent)
        {
            yield return new(
                Severity.Critical, Check.Redis,
                $"{name} does not answer. Running silos continue without it, but no silo can start",
                "Start Redis, and do not stop any silo in this datacenter until it is running");
            yield break;
        }

        if (!redis.AppendsOnly && redis.Snapshots is null)
        {
            // Managed services say no more, and refuse "config set" too.
            yield return new(
                Severity.Warning, Check.Redis,
                $"{name} may lose the membership table when it restarts: appendonly is off, and it does not report whether it writes "
                + "snapshots. Silos may then stop",
                "Turn on appendonly where the service is configured");
        }
        else if (!redis.AppendsOnly)
        {
            yield return new(
                redis.Snapshots is { Length: > 0 } ? Severity.Warning : Severity.Critical, Check.Redis,
                redis.Snapshots is { Length: > 0 }
                    ? $"{name} loses the last few minutes of changes when it restarts, because it only writes snapshots. Silos may then "
                        + "stop"
                    : $"{name} loses the membership table when it restarts, because it writes nothing to disk. Silos may then stop",
                $"{set} appendonly yes    # also in its configuration file");
        }

        // The table has no time to live, so a policy for volatile keys does not concern it.
        if (redis.Eviction.StartsWith("allkeys", StringComparison.Ordinal))
        {
            yield return new(
                Severity.Critical, Check.Redis,
                $"{name} evicts the membership table when its memory is full (maxmemory-policy is {redis.Eviction}). Silos may then stop",
                $"{set} maxmemory-policy noeviction    # also in its configuration file");
        }

        if (redis.WriteProblem is { } problem)
        {
            yield return new(
                Severity.Critical, Check.Redis, $"{name} cannot write to its disk: {problem}",
                "Free some space on its disk, and see its log");
        }
    }

    private static IEnumerable<Finding> OfBackups(SystemFacts facts, BackupFacts backups)
    {
        var remedy = facts.Command($"backup create {Shown.Argument(backups.Folder)}");
        if (backups.Damage is { } damage)
        {
            yield return new(Severity.Critical, Check.Backups, $"The newest backup cannot be used: {damage}", remedy);
            yield break;
        }

        if (backups.Newest is not { } newest)
        {
            yield return new(Severity.Critical, Check.Backups, $"There is no backup in {backups.Folder}", remedy);
            yield break;
        }

        if (facts.Datacenters.Select(static one => one.System?.ClusterId).FirstOrDefault(static id => id is not null) is { } own
            && backups.ClusterId is { } other && own != other)
        {
            yield return new(
                Severity.Critical, Check.Backups,
                $"The newest backup in {backups.Folder} belongs to another system, {Shown.Quoted(other)}, and this one is "
                + $"{Shown.Quoted(own)}",
                facts.Command($"backup create {Shown.Argument($"{backups.Folder.TrimEnd('/')}-{own}")}") + "    # use a separate folder");
            yield break;
        }

        if (facts.At - newest > backups.OldestAllowed)
        {
            yield return new(
                Severity.Warning, Check.Backups, $"The newest backup in {backups.Folder} is {Age(facts.At - newest)} old", remedy);
        }

        string[] missing = [.. (facts.Ring?.Keyspaces ?? []).Select(static keyspace => keyspace.Name).Except(backups.Keyspaces)];
        if (missing.Length > 0)
        {
            yield return new(
                Severity.Warning, Check.Backups,
                $"The newest backup in {backups.Folder} lacks {(missing.Length == 1 ? "keyspace" : "keyspaces")} "
                + Examination.Name(missing),
                remedy);
        }
    }

    private static string Age(TimeSpan age) =>
        age.TotalDays >= 2 ? Counted.Of((long)age.TotalDays, "day") : Counted.Of((long)age.TotalHours, "hour");
}
