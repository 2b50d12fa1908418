using MultiDc.Backup;

namespace MultiDc.Host.Doctor;

/// <summary>Finds what could make a restore fail or take the wrong data, although backups are being written.</summary>
internal static class BackupSafetyChecks
{
    public static IEnumerable<Finding> Of((SiloFacts Silo, BackupStatus Status)[] silos) =>
        [.. FindDamage(silos), .. FindDifferentKeys(silos), .. FindOtherSystems(silos), .. FindFuturePoints(silos)];

    private static IEnumerable<Finding> FindDamage((SiloFacts Silo, BackupStatus Status)[] silos)
    {
        var ages = silos.SelectMany(static one => one.Status.Keyspaces).ToLookup(static age => age.Keyspace);
        foreach (var (keyspace, detail) in silos.SelectMany(static one => one.Status.Damage).DistinctBy(static one => one.Keyspace))
        {
            var text = $"A backup of {keyspace} is damaged: {detail}";
            const string Remedy = "Find out what changes or deletes objects at the backup address, such as a lifecycle rule";
            if (ages[keyspace].Any(static age => !age.IsVerified))
            {
                yield return new(Severity.Critical, Check.Backups, $"{text}. No new backup has been verified yet", Remedy);
            }
            else
            {
                var replaced = ages[keyspace].Any() ? " The silo has already replaced the chain." : "";
                yield return new(
                    Severity.Warning, Check.Backups, $"{text}. Restore points of that chain may be lost",
                    $"{Remedy}.{replaced} This finding ends after 24 hours");
            }
        }
    }

    private static IEnumerable<Finding> FindDifferentKeys((SiloFacts Silo, BackupStatus Status)[] silos)
    {
        var known = Array.FindAll(silos, static one => !one.Status.KeyIds.IsEmpty);
        var byKey = known.GroupBy(static one => one.Status.KeyIds[0], static one => one.Silo.Name).ToArray();
        if (byKey.Length < 2)
        {
            yield break;
        }

        var keys = string.Join("; ", byKey.Select(static same => $"{same.Key} on {Examination.Name([.. same])}"));
        if (known.All(one => byKey.All(same => one.Status.KeyIds.Contains(same.Key))))
        {
            yield return new(
                Severity.Warning, Check.Backups, $"Silos encrypt backups with different keys: {keys}",
                "Finish the key rotation by putting the same key first in MultiDc:Backup:KeyFiles on all silos");
        }
        else
        {
            yield return new(
                Severity.Critical, Check.Backups,
                $"Silos encrypt backups with keys that other silos lack, so your copy of a key may not open the newest backup: {keys}",
                "Give all silos the same MultiDc:Backup:KeyFiles. Keep every key that has been used until its backups have expired");
        }
    }

    private static IEnumerable<Finding> FindOtherSystems((SiloFacts Silo, BackupStatus Status)[] silos)
    {
        foreach (var address in silos.GroupBy(static one => one.Status.To, static one => one.Status.OtherSystems))
        {
            if (address.SelectMany(static systems => systems).Distinct().ToArray() is { Length: > 0 } others)
            {
                yield return new(
                    Severity.Warning, Check.Backups,
                    $"Another system has written backups to {address.Key} in the last hour: {Examination.Name(others)}",
                    "Give each system, and each copy of this one, its own MultiDc:Backup:To. Until then, a restore needs --system");
            }
        }
    }

    private static IEnumerable<Finding> FindFuturePoints((SiloFacts Silo, BackupStatus Status)[] silos)
    {
        if (silos.Max(static one => one.Status.FuturePoint) is { } future)
        {
            yield return new(
                Severity.Warning, Check.Backups, $"A restore point is dated {BackupManifest.Precisely(future)}, which is in the future",
                "Check the clocks of the silos. A restore without --at still uses the newest restore point");
        }
    }
}
