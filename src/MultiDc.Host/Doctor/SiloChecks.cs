using System.Globalization;
using MultiDc.CommandLine.Output;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;

namespace MultiDc.Host.Doctor;

/// <summary>What silos tell about themselves: their machines, clocks, releases and certificates, and who can use them.</summary>
internal static class SiloChecks
{
    private const long DiskWarningMiB = 256;

    /// <summary>What silos and clients warn of, too.</summary>
    private static readonly TimeSpan CertificateWarning = TimeSpan.FromDays(30);
    private static readonly TimeSpan CertificateAlarm = TimeSpan.FromDays(3);
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1);

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        // There, most of the rest is intended. So one sentence says it all.
        var isOneMachine = facts.Silos.DistinctBy(static one => one.Datacenter).Count() is var datacenters && datacenters > 0
            && (datacenters > 1 || facts.Datacenters.Count == 1)
            && facts.Silos.All(one => one.Usage.Machine is { } machine && machine == facts.Silos[0].Usage.Machine);
        return (isOneMachine ? [DescribeDevelopment(facts)] : OfMachines(facts)).Concat(OfInsecureSilos(facts))
            .Concat(OfRights(facts)).Concat(OfClocks(facts)).Concat(OfReleases(facts)).Concat(OfCertificates(facts))
            .Concat(OfDisks(facts));
    }

    private static IEnumerable<Finding> OfDisks(SystemFacts facts) => facts.Silos
        .Where(static one => one.Usage.DiskSpareBytes < DiskWarningMiB << 20)
        .GroupBy(static one => one.Usage.DiskSpareBytes < 0, static one => one.Name)
        .Select(static silos => new Finding(
            silos.Key ? Severity.Critical : Severity.Warning, Check.Disks,
            $"The disk of {Examination.Name([.. silos])} {(silos.Key ? "has reached" : $"is within {DiskWarningMiB} MiB of")} the store's "
            + "reserve. A silo rejects writes when its free space falls below the reserve",
            "Free some space, or make the disk larger: docs/alerts.md"));

    private static Finding DescribeDevelopment(SystemFacts facts) => new(
        facts.IsOnLoopback ? Severity.Note : facts.AdviceSeverity, Check.Machines,
        (facts.Silos.Count == 1 ? "The only silo has the only copy of all data" : "All silos run on one machine")
        + ". This is suitable only for development",
        "For production, see docs/concepts/topologies.md");

    private static IEnumerable<Finding> OfMachines(SystemFacts facts)
    {
        foreach (var machine in facts.Silos.Where(static one => one.Usage.Machine is not null).GroupBy(static one => one.Usage.Machine))
        {
            string[] silos = [.. machine.Select(static one => one.Name)];
            DatacenterId[] datacenters = [.. machine.Select(static one => one.Datacenter).Distinct()];
            if (datacenters.Length > 1)
            {
                yield return new(
                    Severity.Critical, Check.Machines,
                    $"{string.Join(" and ", datacenters)} share a machine: if it fails, both lose silos ({Examination.Name(silos)})",
                    "Move the silos of one datacenter to another machine: docs/operate/grow.md");
            }
            else if (silos.Length > 1
                && (facts.Ring?.Keyspaces ?? []).FirstOrDefault(one => one.ReplicasIn(datacenters[0]) > 1) is { } keyspace)
            {
                yield return new(
                    Severity.Warning, Check.Machines,
                    $"{Examination.Name(silos)} share a machine: if it fails, keyspace {keyspace.Name} loses several replicas at once",
                    "Move one of the silos to another machine: docs/operate/grow.md");
            }
        }
    }

    private static IEnumerable<Finding> OfInsecureSilos(SystemFacts facts) => facts.Datacenters
        .Where(static one => one.System?.Open is not null).GroupBy(static one => one.System!.Open)
        .Select(static same => new Finding(
            Severity.Warning, Check.Access,
            $"Silos in {string.Join(" and ", same.Select(static one => one.Name))} are insecure: {same.Key}",
            "Turn on TLS and permissions, and remove MultiDc:Insecure. That needs no downtime: docs/operate/security.md"));

    private static IEnumerable<Finding> OfRights(SystemFacts facts)
    {
        SiloSecurity[] silos =
            [.. facts.Datacenters.SelectMany(static one => one.System is { Silos.IsDefault: false } system ? system.Silos : [])];
        foreach (var (name, kinds) in new[]
        {
            ("MultiDc:Access:Mode", silos.ToLookup(static one => one.Access, static one => one.Silo)),
            ("MultiDc:Tls:Mode", silos.ToLookup(static one => one.TlsMode, static one => one.Silo)),
        })
        {
            if (kinds.Count > 1)
            {
                yield return new(
                    Severity.Warning, Check.Access,
                    $"Silos differ in {name}: {Describe(kinds)}",
                    "Finish the change, one silo at a time: docs/operate/security.md");
            }
        }
    }

    // The answer was on its way for an unknown part of the time between question and answer. So only what is certain counts.
    private static IEnumerable<Finding> OfClocks(SystemFacts facts)
    {
        SiloFacts[] told = [.. facts.Silos.Where(static one => one.Usage.Clock is not null)];
        if (told.Length < 2)
        {
            yield break;
        }

        var ahead = told.MaxBy(static one => one.Usage.Clock - one.AnsweredAt)!;
        var behind = told.MinBy(static one => one.Usage.Clock - one.AskedAt)!;
        if ((ahead.Usage.Clock - ahead.AnsweredAt) - (behind.Usage.Clock - behind.AskedAt) is { } apart && apart > ClockTolerance)
        {
            yield return new(
                Severity.Warning, Check.Clocks,
                $"The clock of {ahead.Name} is {Math.Floor(apart.TotalSeconds):0} s ahead of that of {behind.Name}. Certificates and "
                + "logins may be refused, and logs cannot be compared",
                "timedatectl set-ntp true    # on the machine whose clock is wrong");
        }
    }

    private static IEnumerable<Finding> OfReleases(SystemFacts facts)
    {
        foreach (var refusal in StatusVerdict.FindRefusedSilos(facts.Replicas))
        {
            yield return new(Severity.Critical, Check.Releases, refusal, ConfigurationChecks.RemedyForRelease);
        }

        var releases = facts.Silos.ToLookup(static one => one.Usage.Release ?? "an unknown release", static one => one.Name);
        if (releases.Count > 1)
        {
            yield return new(
                Severity.Warning, Check.Releases,
                $"Silos run different releases: {Describe(releases)}",
                "Finish the rolling upgrade, one silo at a time: docs/operate/upgrading.md");
        }
    }

    private static string Describe(ILookup<string, string> silos) =>
        string.Join("; ", silos.Select(static one => $"{one.Key} on {Examination.Name([.. one])}"));

    private static IEnumerable<Finding> OfCertificates(SystemFacts facts)
    {
        if (facts.AuthorityEnd is { } end && end - facts.At < CertificateWarning)
        {
            yield return new(
                end - facts.At < CertificateAlarm ? Severity.Critical : Severity.Warning, Check.Certificates,
                $"The CA expires on {DayOf(end)}, and all certificates expire with it. After that, all connections fail",
                "multidc certs renew-ca    # the first of three steps: docs/operate/security.md");
            yield break;
        }

        SiloFacts[] ending = [.. facts.Silos.Where(one => one.Usage.CertificateEnd - facts.At < CertificateWarning)];
        if (ending.Length > 0)
        {
            var first = ending.Min(static one => one.Usage.CertificateEnd!.Value);
            yield return new(
                first - facts.At < CertificateAlarm ? Severity.Critical : Severity.Warning, Check.Certificates,
                $"The certificate of {Examination.Name([.. ending.Select(static one => one.Name)])}, or its CA, expires on {DayOf(first)}. "
                + "After that, connections fail",
                $"multidc certs silo {string.Join(' ', ending.Select(static one => one.Datacenter).Distinct())}    # and copy the files"
                + (facts.AuthorityEnd is null ? ". For a new CA, see docs/operate/security.md" : ""));
        }
    }

    private static string DayOf(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
