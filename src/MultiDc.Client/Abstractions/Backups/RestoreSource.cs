namespace MultiDc;

/// <summary>What a restore writes to the keyspaces that it has closed. It is part of the restore's id, so the ring remembers it.</summary>
/// <param name="Backup">The id of the backup.</param>
/// <param name="Keyspace">The keyspace's name in the backup, if it is restored under another name.</param>
internal sealed record RestoreSource(string Backup, string? Keyspace = null)
{
    /// <summary>Null if no restore has made this id.</summary>
    public static RestoreSource? Of(string? restore) =>
        restore?.Split(':', 3) is [_, var keyspace, var backup] ? new(backup, keyspace.Length == 0 ? null : keyspace) : null;

    /// <summary>The id for one run of a restore.</summary>
    public string ToRestoreId(Guid run) => $"{run:N}:{Keyspace}:{Backup}";
}
