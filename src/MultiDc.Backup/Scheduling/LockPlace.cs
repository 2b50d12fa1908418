using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Scheduling;

/// <summary>Chooses the keyspace of the backup writer's lock.</summary>
/// <param name="client">The system.</param>
/// <param name="configured">The value of <see cref="BackupSettings.LockKeyspace"/>.</param>
/// <param name="isDeclared">True if the silo's configuration creates that keyspace.</param>
internal sealed class LockPlace(IMultiDcClient client, string configured, bool isDeclared)
{
    // A keyspace of its own, because applications do not expect our key in theirs, and theirs may not survive the loss of a datacenter.
    private const string Fallback = "backup-lock";

    private const string Default = "default";

    private bool IsFixed => isDeclared || configured != Default;

    /// <summary>The keyspace "default" always wins if it exists, because silos of release 0.6.0 take the lock there.</summary>
    public string Choose(IReadOnlyList<KeyspaceDescriptor> keyspaces) =>
        IsFixed || keyspaces.Any(static keyspace => keyspace.Name == Default) ? configured : Fallback;

    /// <summary>Returns the keyspace to use now, and creates the fallback if it is needed.</summary>
    /// <exception cref="BackupException">The keyspaces are unknown, or the fallback cannot be created.</exception>
    public async Task<string> FindAsync(CancellationToken cancellationToken)
    {
        if (IsFixed)
        {
            return configured;
        }

        var keyspaces = await client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        var chosen = Choose(keyspaces);
        if (keyspaces.Any(keyspace => keyspace.Name == chosen))
        {
            return chosen;
        }

        var result = await client.CreateKeyspaceAsync(chosen, 1, cancellationToken).ConfigureAwait(false);
        if (result is not Applied)
        {
            throw new BackupException(BackupError.Unavailable, $"the keyspace {chosen} for their lock could not be created: {result}");
        }

        return chosen;
    }
}
