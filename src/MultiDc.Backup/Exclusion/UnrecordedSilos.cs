using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Exclusion;

/// <summary>
/// Finds running silos of an application without leases by its membership tables. A silo of the previous release has no record of its
/// classes, and a frozen one loses it, but both keep their grains in memory.
/// </summary>
internal sealed class UnrecordedSilos(SystemWork work, string application)
{
    /// <exception cref="BackupException">Silos run, and none of them says which grains it has.</exception>
    public async Task RequireNoneAsync(IEnumerable<KeyspaceDescriptor> keyspaces, CancellationToken cancellationToken)
    {
        var possible = keyspaces.Where(static one =>
            one is { HasRegisters: false, Purpose: null or KeyspacePurpose.Application or KeyspacePurpose.Membership });
        var looks = await Task.WhenAll(possible.Select(one => LookAsync(new(work, one.Name, application), cancellationToken)))
            .ConfigureAwait(false);

        // Beside silos with a record, one without it probably has no class that stores anything.
        if (Array.Exists(looks, static look => look.HasRecords))
        {
            return;
        }

        var now = work.Time.GetUtcNow();
        if (looks.SelectMany(static look => look.Members).FirstOrDefault(member => member.MayRunAt(now)) is { } running)
        {
            throw new BackupException(
                BackupError.Rejected,
                $"application {Shown.Quoted(application)} is running, and {running} does not say which grains it has in memory. It may "
                    + $"run release {SiloProtocol.MinimumRelease}, or be frozen. Stop it first. If it was killed, wait "
                    + $"{ClusterMember.LongestSilence.TotalSeconds} seconds");
        }
    }

    private async Task<Look> LookAsync(ApplicationKeyspace keyspace, CancellationToken cancellationToken)
    {
        try
        {
            var members = await keyspace.ReadMembersAsync(cancellationToken).ConfigureAwait(false);
            return new(members, (await keyspace.ReadPlainSilosAsync(cancellationToken).ConfigureAwait(false)).Count > 0);
        }
        catch (MultiDcException failure)
        {
            // A membership keyspace can be in a single datacenter, whose loss must not prevent a restore.
            work.Progress.Notice(
                $"{keyspace.Name}: warning: it was not searched for running silos of {Shown.Quoted(application)}: {failure.Message}");
            return new([], HasRecords: false);
        }
    }

    private sealed record Look(ClusterMember[] Members, bool HasRecords);
}
