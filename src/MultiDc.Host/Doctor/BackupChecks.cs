namespace MultiDc.Host.Doctor;

/// <summary>The backups that silos make by themselves.</summary>
internal static class BackupChecks
{
    private const string SameSettings = "Use the same MultiDc:Backup section on all silos";

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        (SiloFacts Silo, BackupStatus Status)[] all =
            [.. facts.Silos.Where(static one => one.Usage.Backups is not null).Select(static one => (one, one.Usage.Backups!))];
        if (all.Length == 0)
        {
            yield break;
        }

        if (all.Select(static one => one.Status.To).Distinct().ToArray() is { Length: > 1 } addresses)
        {
            yield return new(
                Severity.Warning, Check.Backups, $"Silos back up to different places: {Examination.Name(addresses)}", SameSettings);
        }

        if (all.DistinctBy(static one => one.Silo.Datacenter).Count() == 1
            && facts.Ring?.Keyspaces.SelectMany(static one => one.FullDatacenters)
                .Any(other => other != all[0].Silo.Datacenter && facts.Silos.Any(silo => silo.Datacenter == other)) == true)
        {
            yield return new(Severity.Warning, Check.Backups, $"Backups stop if {all[0].Silo.Datacenter} is lost", SameSettings);
        }

        foreach (var finding in BackupSafetyChecks.Of(all))
        {
            yield return finding;
        }

        if (all.FirstOrDefault(static one => one.Status.IsWriter) is not ({ } writer, { } status))
        {
            yield return new(
                Severity.Critical, Check.Backups,
                $"No reachable silo is writing backups{(all.Max(static one => one.Status.Problem) is { } cause ? $": {cause}" : "")}",
                "Check that silos can reach the bucket and the keyspace in MultiDc:Backup:LockKeyspace. They retry once a minute");
            yield break;
        }

        var remedy = $"See the log of silo {writer.Name} for details. The silo retries automatically";
        foreach (var same in all.Where(static one => one.Status.Problem is not null).GroupBy(static one => one.Status.Problem))
        {
            yield return new(
                Severity.Warning, Check.Backups,
                $"Backups, on {Examination.Name([.. same.Select(static one => one.Silo.Name)])}: {same.Key}",
                "Fix the cause. The silo retries automatically");
        }

        string[] unverified = [.. status.Keyspaces.Where(static one => one.VerifiedAge > one.VerifiedLimit).Select(DescribeVerified)];
        if (unverified.Length > 0)
        {
            yield return new(
                Severity.Warning, Check.Backups, $"The verification of backups is overdue: {Examination.Name(unverified)}",
                "Check that the silos may read from the bucket. If the backups are large, raise MultiDc:Backup:MaxRate or VerifyEvery");
        }

        string[] late = [.. status.Keyspaces.Where(static one => one.Age > one.Limit).Select(Describe)];
        if (late.Length > 0)
        {
            yield return new(Severity.Critical, Check.Backups, $"Backups to {status.To} are overdue: {Examination.Name(late)}", remedy);
        }
        else if (unverified.Length == 0 && !HasUnreplacedDamage(status)
            && status.Keyspaces.MaxBy(static one => (!one.HasPoint, one.Age)) is { } oldest)
        {
            yield return new(
                Severity.Note, Check.Backups,
                $"Silo {writer.Name} backs up to {status.To}. The furthest behind: {Describe(oldest)}. {DescribeVerification(status)}",
                "No action is needed. Run 'multidc backup list' with the address to see all restore points");
        }
    }

    private static bool HasUnreplacedDamage(BackupStatus status) =>
        status.Keyspaces.Any(age => !age.IsVerified && status.Damage.Any(damage => damage.Keyspace == age.Keyspace));

    private static string Describe(BackupAge last) => !last.HasPoint ? $"{last.Keyspace} has no known restore point"
        : $"the last restore point of {last.Keyspace} is {Describe(last.Age)} old";

    private static string DescribeVerification(BackupStatus status)
    {
        var oldest = status.Keyspaces.MaxBy(static one => (!one.IsVerified, one.VerifiedAge))!;
        return $"Verification: {DescribeVerified(oldest)}";
    }

    private static string DescribeVerified(BackupAge last) => !last.IsVerified ? $"{last.Keyspace} has no verified restore point yet"
        : $"the last verified restore point of {last.Keyspace} is {Describe(last.VerifiedAge)} old";

    private static string Describe(TimeSpan age) => age switch
    {
        { TotalMinutes: < 2 } => $"{age.TotalSeconds:0} s",
        { TotalHours: < 2 } => $"{age.TotalMinutes:0} min",
        _ => $"{age.TotalHours:0} h",
    };
}
