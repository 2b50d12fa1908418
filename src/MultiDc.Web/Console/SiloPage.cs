using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Console;

/// <summary>Some of the silos, and the number of all.</summary>
internal sealed record SiloPage(IReadOnlyList<SiloView> Silos, int Total)
{
    /// <summary>The most silos in an answer.</summary>
    public const int PageSize = 200;

    public static SiloPage Of(SystemPicture picture, int skip)
    {
        SiloView[] all =
        [
            .. picture.Datacenters.SelectMany(static one => one.Report?.Silos ?? [], static (datacenter, silo) => new SiloView(
                datacenter.Name.Value, silo.Name, true, silo.Problem, datacenter.Report!.Leaving.Contains(silo.Name), silo.Changes.Leaders,
                silo.Replicas.Length).With(silo.Details)),
            .. picture.LostSilos.Select(static silo =>
                new SiloView(silo.Datacenter.Value, silo.Name, false, null, false, null, silo.Replicas).With(silo.Details)),
        ];
        return new(
            [
                .. all.OrderBy(static silo => silo.Datacenter, StringComparer.Ordinal)
                    .ThenBy(static silo => silo.Name, StringComparer.Ordinal).Skip(skip).Take(PageSize),
            ],
            all.Length);
    }
}

/// <summary>A silo. If it does not answer, all is as last known. See <see cref="SiloDetails"/>.</summary>
internal sealed record SiloView(
    string Datacenter, string Name, bool Answers, string? Problem, bool IsLeaving, int? Leaders, int? Replicas, string? Version = null,
    string? Address = null, string? Console = null, long? StartedAt = null, long? MemoryBytes = null, long? MemoryLimitBytes = null,
    long? ResidentBytes = null, long? DiskFreeBytes = null, long? DiskTotalBytes = null, long? CertificateEnd = null,
    long? AuthorityEnd = null)
{
    public SiloView With(SiloDetails? told) => told is null ? this : new(
        Datacenter, Name, Answers, Problem, IsLeaving, Leaders, Replicas, told.Release, told.Address, told.Console, told.StartedMs,
        told.HeapBytes, told.HeapLimitBytes, told.ResidentBytes, told.DiskFreeBytes, told.DiskTotalBytes, told.CertificateEndMs,
        told.AuthorityEndMs);
}
