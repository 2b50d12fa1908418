using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Backups;

/// <summary>Tells what has become of a backup, to people or to programs.</summary>
internal sealed class BackupReport(TextWriter output, bool json)
{
    public void Created(string folder, CreatedBackup created)
    {
        var backup = created.Backup;
        if (json)
        {
            Line(new
            {
                Backup = backup.Id,
                backup.Keyspaces,
                backup.Keys,
                backup.Bytes,
                created.AddedBytes,
                Seconds = Math.Round(created.Elapsed.TotalSeconds, 3),
                backup.From,
                backup.To,
                Exact = backup.IsExact,
            });
            return;
        }

        output.WriteLine($"backup {backup.Id}: {Describe(backup)}, in {created.Elapsed.TotalSeconds:0.0} s");
        output.WriteLine($"{ByteCount.Describe(created.AddedBytes)} of it is new in {folder}");
        output.WriteLine(backup.IsExact
            ? $"All shards are as they were at {BackupManifest.Precisely(backup.From)}"
            : $"It has all writes that were acknowledged before {BackupManifest.Precisely(backup.From)}, and none that began "
                + $"{Math.Ceiling((backup.To - backup.From).TotalMilliseconds):0} ms later");
    }

    public void Listed(BackupInfo backup, bool namesSystem = false)
    {
        if (json)
        {
            Line(new
            {
                Backup = backup.Id,
                backup.Keyspaces,
                backup.Keys,
                backup.Bytes,
                backup.From,
                backup.ClusterId,
            });
        }
        else
        {
            var system = namesSystem ? $"\tClusterId {Shown.Quoted(backup.ClusterId)}" : "";
            output.WriteLine($"{backup.Id}\t{Describe(backup)}: {string.Join(", ", backup.Keyspaces)}{system}");
        }
    }

    public void Verified(BackupInfo backup)
    {
        if (json)
        {
            Line(new { Backup = backup.Id, backup.Keys, backup.Bytes });
        }
        else
        {
            output.WriteLine($"backup {backup.Id} is complete and undamaged: {Describe(backup)}");
        }
    }

    public void Restored(string id, RestoredKeyspace restored)
    {
        if (json)
        {
            Line(new
            {
                Backup = id,
                Keyspace = restored.NameInBackup,
                As = restored.Name,
                restored.Written,
                restored.Same,
                restored.Deleted,
                restored.Expired,
            });
            return;
        }

        var parts = new List<string> { $"{Counted.Of(restored.Written, "key")} written" };
        AddUnlessZero(restored.Same, "were the same already");
        AddUnlessZero(restored.Deleted, "deleted");
        AddUnlessZero(restored.Expired, "left out, because their time to live is over");
        output.WriteLine($"keyspace {restored.Name} is as in backup {id}: {string.Join(", ", parts)}");

        void AddUnlessZero(long count, string what)
        {
            if (count > 0)
            {
                parts.Add($"{count} {what}");
            }
        }
    }

    private static string Describe(BackupInfo backup) =>
        $"{Counted.Of(backup.Keys, "key")} of {Counted.Of(backup.Keyspaces.Count, "keyspace")}, {ByteCount.Describe(backup.Bytes)}";

    private void Line(object value) => JsonLine.Write(output, value);
}
