using System.Collections.Immutable;

namespace MultiDc.Grains;

/// <summary>
/// The resource usage of a datacenter's silos since they started. The grain's key is the datacenter. Subtract two results to get the usage
/// between them.
/// </summary>
[Alias("MultiDc.IUsageGrain")]
internal interface IUsageGrain : IGrainWithStringKey
{
    /// <summary>One entry for each silo of the datacenter that answers, ordered by name.</summary>
    [Alias("GetUsage")]
    Task<ImmutableArray<SiloUsage>> GetUsageAsync();
}

/// <summary>What the process of a silo has used since it started.</summary>
/// <param name="Silo">The silo's name.</param>
/// <param name="Process">
/// An id that is created when the process starts. Silos in one process have the same id; a restart changes it.
/// </param>
/// <param name="ProcessorTime">User and kernel time of all threads.</param>
/// <param name="AllocatedBytes">What was allocated on the managed heap.</param>
/// <param name="DiskBytes">
/// Bytes written to disk, from <c>write_bytes</c> in /proc/self/io, without the file system's journal. Null if the system does not report
/// them.
/// </param>
/// <param name="Flushes">How often the store has waited for its disk or database, to commit the log or applied state.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloUsage")]
internal sealed record SiloUsage(
    [property: Id(0)] string Silo,
    [property: Id(1)] Guid Process,
    [property: Id(2)] TimeSpan ProcessorTime,
    [property: Id(3)] long AllocatedBytes,
    [property: Id(4)] long? DiskBytes,
    [property: Id(5)] long Flushes)
{
    /// <summary>
    /// An id of the machine. Processes on the same machine have the same id, also in different containers. Null if the silo does not tell
    /// it.
    /// </summary>
    [Id(6)]
    public string? Machine { get; init; }

    /// <summary>The time on the clock of the machine. Null if the silo does not tell it.</summary>
    [Id(7)]
    public DateTimeOffset? Clock { get; init; }

    /// <summary>The release of MultiDc, such as <c>0.7.0</c>. Null if the silo does not tell it.</summary>
    [Id(8)]
    public string? Release { get; init; }

    /// <summary>
    /// When the certificate of the silo ends, or a CA that vouches for it, whichever is first. Null without TLS, or if the silo does not
    /// tell it.
    /// </summary>
    [Id(9)]
    public DateTimeOffset? CertificateEnd { get; init; }

    /// <summary>The free disk space above its store's reserve. It may be negative. Null if the silo does not know or tell it.</summary>
    [Id(10)]
    public long? DiskSpareBytes { get; init; }

    /// <summary>Null if the silo takes no part in backups.</summary>
    [Id(11)]
    public BackupStatus? Backups { get; init; }

    /// <summary>The splits that this silo drives without success. Null if there are none.</summary>
    [Id(12)]
    internal StalledSplit[]? StalledSplits { get; init; }
}

/// <summary>A split whose current step keeps failing.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.StalledSplit")]
internal sealed record StalledSplit([property: Id(0)] string Keyspace, [property: Id(1)] string Error);
