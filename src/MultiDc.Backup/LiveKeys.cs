using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Finds out whether a restore meets data that it could change.</summary>
internal static class LiveKeys
{
    private const int FirstKeys = 2;

    /// <summary>True if one of these keyspaces exists and has keys.</summary>
    public static async Task<bool> AnyAsync(BackupWork work, IEnumerable<string> names, CancellationToken cancellationToken)
    {
        var existing = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        foreach (var keyspace in existing.IntersectBy(names, static one => one.Name))
        {
            if (await AnyAsync(work, keyspace, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>True if the keyspace has keys that a running process may rely on.</summary>
    public static async Task<bool> AnyOfProcessesAsync(BackupWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        RestorePass.Show(keyspace.Name, RestorePass.Look);
        return !keyspace.HasRegisters && await PatientScan.RunAsync(work, keyspace.Name, null, null, cancellationToken)
            .AnyAsync(new ProcessKeys(keyspace).IsHeld, cancellationToken).ConfigureAwait(false);
    }

    public static async Task<bool> AnyAsync(BackupWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        RestorePass.Show(keyspace.Name, RestorePass.Look);
        var ofProcesses = new ProcessKeys(keyspace);
        if (keyspace.HasRegisters)
        {
            return await new RegisterScan(work, keyspace).RunAsync(null, null, cancellationToken).AnyAsync(cancellationToken)
                .ConfigureAwait(false);
        }

        return await new Retries(work.Progress).RunAsync(ScanAsync, cancellationToken).ConfigureAwait(false);

        async Task<bool> ScanAsync()
        {
            var page = await work.Client.ScanPageAsync(keyspace.Name, default, FirstKeys, null, work.Timeout, cancellationToken)
                .ConfigureAwait(false);
            if (page.Rejection is { } rejection)
            {
                throw BackupProblem.Of(keyspace.Name, rejection.Reason, rejection.Detail);
            }

            return page.Entries.Any(IsData) || (page.Entries.Count == FirstKeys
                && await PatientScan.RunAsync(work, keyspace.Name, null, null, cancellationToken).AnyAsync(IsData, cancellationToken)
                    .ConfigureAwait(false));
        }

        bool IsData(KeyValueEntry entry) => !ofProcesses.IsHeld(entry);
    }
}
