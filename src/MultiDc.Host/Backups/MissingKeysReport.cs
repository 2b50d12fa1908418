using MultiDc.Backup.Undelete;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Backups;

/// <summary>Prints the output of <c>multidc backup restore --missing-only</c>.</summary>
internal sealed class MissingKeysReport(TextWriter output, bool json)
{
    public void Key(ReadOnlyMemory<byte> key)
    {
        if (json)
        {
            JsonLine.Write(output, writer => JsonLine.WriteBytes(writer, "key", key.Span));
        }
        else
        {
            output.WriteLine(Shown.Of(key.Span));
        }
    }

    public void Summary(string id, MissingKeysResult result, bool isDryRun)
    {
        if (json)
        {
            JsonLine.Write(output, new
            {
                Backup = id, Keyspace = result.NameInBackup, As = result.Name, DryRun = isDryRun,
                result.Written, result.Existing, result.Expired, Skipped = result.Skipped + result.DeletedMeanwhile,
            });
            return;
        }

        output.WriteLine(
            $"keyspace {result.Name}: {Counted.Of(result.Written, "missing key")} {(isDryRun ? "would be restored" : "restored")} "
            + $"from backup {id}, {Counted.Of(result.Existing, "existing key")} left unchanged"
            + (result.Expired == 0 ? "" : $", {result.Expired} expired")
            + (result.DeletedMeanwhile == 0 ? "" : $", {result.DeletedMeanwhile} deleted during the restore")
            + (result.Skipped == 0 ? "" : $", {result.Skipped} skipped (locks, claims, streams, finished reminders and unused parts)"));
    }
}
