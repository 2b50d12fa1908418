using System.Collections.Immutable;
using System.ComponentModel;

namespace MultiDc;

/// <summary>What a silo with <see cref="BackupSettings"/> knows about the backups.</summary>
/// <param name="To">Their address.</param>
/// <param name="IsWriter">True if this silo writes them. Only then it lists keyspaces.</param>
/// <param name="Problem">What fails now. Null if nothing does.</param>
/// <param name="Keyspaces">The age of each keyspace's backup.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BackupStatus")]
public sealed record BackupStatus(
    [property: Id(0)] string To, [property: Id(1)] bool IsWriter, [property: Id(2)] string? Problem,
    [property: Id(3)] ImmutableArray<BackupAge> Keyspaces);

/// <summary>How much of a keyspace a restore could lack.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="HasPoint">False if the silo knows no point of it.</param>
/// <param name="Age">All writes that are older are in the backup. Without a point: how long the silo has tried.</param>
/// <param name="Limit">A greater age shows a fault.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BackupAge")]
public sealed record BackupAge(
    [property: Id(0)] string Keyspace, [property: Id(1)] bool HasPoint, [property: Id(2)] TimeSpan Age, [property: Id(3)] TimeSpan Limit);

/// <summary>How the package MultiDc.Backup reports to its silo.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IBackupReporter
{
    /// <summary>Null if this silo takes no part in backups.</summary>
    BackupStatus? Status { get; }
}

/// <summary>What a silo tells the package MultiDc.Backup.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IBackupSilo
{
    /// <summary>Null if this silo writes no backups: it has no address for them, or is a witness.</summary>
    BackupSettings? Settings { get; }

    /// <summary>The name of the system.</summary>
    string ClusterId { get; }

    /// <summary>Where changes can wait for the bucket.</summary>
    string SpoolFolder { get; }

    /// <summary>The free space there, above the store's reserve. Null if it is not known.</summary>
    long? SpareBytes { get; }
}
