using System.Net;
using MultiDc.Grains;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Storage;

namespace MultiDc.Server.Diagnostics;

/// <summary>Tells consoles about this silo's process. It never waits for the disk.</summary>
internal sealed class SiloDescriber(
    ILocalSiloDetails silo, IReplicaStore store, ConnectionSecurity security, SplitFailures splits, TimeProvider time,
    DistanceMeter distances, HealthMonitor health, LinkProblems links, IBackupReporter? backups = null)
{
    private readonly long startedMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Finds the address of this silo's console, given the silo's own one. Null: it has no console.</summary>
    public Func<IPAddress, string?>? FindConsole { get; set; }

    /// <summary>When the silo's certificate ends, and its authority. Null without TLS.</summary>
    public (DateTimeOffset Own, DateTimeOffset Authority)? CertificateEnds =>
        security.Files?.Current is { } set ? (set.OwnEnd, set.AuthorityEnd) : null;

    public BackupStatus? Backups => backups?.Status;

    public StalledSplit[]? StalledSplits => splits.FindStalled();

    public DistanceReport[] ReadDistances() => distances.Read();

    public Degradation[] Verdicts => health.Verdicts;

    public bool RefusesLeaders => health.RefusesLeaders;

    public LinkProblem[]? LinkProblems => links.Current;

    public long? DiskSpareBytes => store.SpareBytes;

    public SiloDetails Describe()
    {
        var (address, disk, ends) = (silo.SiloAddress.Endpoint, (store as RocksDbReplicaStore)?.Disk, CertificateEnds);
        return new(
            ProcessPlace.Release, address.ToString(), FindConsole?.Invoke(address.Address), startedMs,
            GC.GetTotalMemory(forceFullCollection: false), ProcessLimits.HeapBytes, Environment.WorkingSet,
            disk?.FreeBytes, disk?.TotalBytes, ends?.Own.ToUnixTimeMilliseconds(), ends?.Authority.ToUnixTimeMilliseconds());
    }
}
