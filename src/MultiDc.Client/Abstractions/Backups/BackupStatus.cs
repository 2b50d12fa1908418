using System.Collections.Immutable;

namespace MultiDc;

/// <summary>What a silo with <see cref="BackupSettings"/> knows about the backups.</summary>
/// <param name="To">Their address.</param>
/// <param name="IsWriter">True if this silo writes them. Only then it lists keyspaces.</param>
/// <param name="Problem">What fails now. Null if nothing does.</param>
/// <param name="Keyspaces">The age of each keyspace's backup.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BackupStatus")]
internal sealed record BackupStatus(
    [property: Id(0)] string To, [property: Id(1)] bool IsWriter, [property: Id(2)] string? Problem,
    [property: Id(3)] ImmutableArray<BackupAge> Keyspaces)
{
    /// <summary>
    /// The ids of the silo's encryption keys, beginning with the one that encrypts, or only <c>none</c>.
    /// </summary>
    [Id(4)]
    public ImmutableArray<string> KeyIds { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>The damage that this silo has found in the last 24 hours.</summary>
    [Id(5)]
    public ImmutableArray<BackupDamageReport> Damage { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>The ids of other systems whose silos have used the same address in the last hour.</summary>
    [Id(6)]
    public ImmutableArray<string> OtherSystems { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>The time of a restore point that is dated in the future. Null if the silo knows none.</summary>
    [Id(7)]
    public DateTimeOffset? FuturePoint { get; init; }
}

/// <summary>A backup that a silo could not read back.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Detail">Names the object that is missing or changed.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BackupDamageReport")]
internal sealed record BackupDamageReport([property: Id(0)] string Keyspace, [property: Id(1)] string Detail);

/// <summary>How much of a keyspace a restore could lack.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="HasPoint">False if the silo knows no point of it.</param>
/// <param name="Age">All writes that are older are in the backup. Without a point: how long the silo has tried.</param>
/// <param name="Limit">A greater age shows a fault.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BackupAge")]
internal sealed record BackupAge(
    [property: Id(0)] string Keyspace, [property: Id(1)] bool HasPoint, [property: Id(2)] TimeSpan Age, [property: Id(3)] TimeSpan Limit)
{
    /// <summary>True if the silo has read a restore point back in full, and has found no damage since.</summary>
    [Id(4)]
    public bool IsVerified { get; init; }

    /// <summary>The age of the last verified restore point. Without one: how long the silo has tried.</summary>
    [Id(5)]
    public TimeSpan VerifiedAge { get; init; }

    /// <summary>A greater <see cref="VerifiedAge"/> shows a fault.</summary>
    [Id(6)]
    public TimeSpan? VerifiedLimit { get; init; }
}

/// <summary>How the package MultiDc.Backup reports to its silo.</summary>
internal interface IBackupReporter
{
    /// <summary>Null if this silo takes no part in backups.</summary>
    BackupStatus? Status { get; }
}

/// <summary>What a silo tells the package MultiDc.Backup.</summary>
internal interface IBackupSilo
{
    /// <summary>Null if this silo writes no backups: it has no address for them, or is a witness.</summary>
    BackupSettings? Settings { get; }

    /// <summary>The name of the system.</summary>
    string ClusterId { get; }

    /// <summary>Where changes can wait for the bucket.</summary>
    string SpoolFolder { get; }

    /// <summary>The free space there, above the store's reserve. Null if it is not known.</summary>
    long? SpareBytes { get; }

    /// <summary>True if the silo's configuration lists this keyspace, so that it exists or will be created soon.</summary>
    bool Declares(string keyspace) => true;
}
