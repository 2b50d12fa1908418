using System.Collections.Immutable;
using MultiDc.Client.Health;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Serving;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Diagnostics;

/// <summary>Reports to the other silos of the cluster what this process uses, and what this silo does.</summary>
[Alias("MultiDc.IUsageService")]
internal interface IUsageService : IGrainService
{
    [Alias("GetUsage")]
    Task<SiloUsage> GetUsageAsync();

    [Alias("GetReport")]
    Task<SiloReport> GetReportAsync(ImmutableArray<ReportMark> marks);

    [Alias("GetHistory")]
    Task<SiloHistory> GetHistoryAsync(ImmutableArray<HistoryMark> marks, bool wantsSizes);

    [Alias("TakeOrigins")]
    Task<OriginCount[]> TakeOriginsAsync();
}

/// <inheritdoc/>
internal sealed class UsageService(
    GrainId id, Silo silo, ILoggerFactory loggers, ProcessUsage usage, ILocalSiloDetails details, ReplicaReports replicas,
    SiloMetrics requests, ISiloCondition condition, SiloDescriber describer, JournalTeller history, TimeProvider time)
    : GrainService(id, silo, loggers), IUsageService
{
    public Task<SiloUsage> GetUsageAsync() => Task.FromResult(usage.Now(details.Name) with
    {
        Machine = ProcessPlace.Machine,
        Release = ProcessPlace.Release,
        Clock = time.GetUtcNow(),
        Backups = describer.Backups,
        StalledSplits = describer.StalledSplits,
        DiskSpareBytes = describer.DiskSpareBytes,
        CertificateEnd = describer.CertificateEnds is { } ends ? ends.Own < ends.Authority ? ends.Own : ends.Authority : null,
    });

    public Task<SiloReport> GetReportAsync(ImmutableArray<ReportMark> marks) => Task.FromResult(
        new SiloReport(details.Name, replicas.Since(marks), requests.Reads.Read(), requests.Writes.Read())
        {
            Problem = condition.Problem?.Problem,
            Details = describer.Describe(),
            LeastRoundTrips = describer.ReadDistances(),
            Verdicts = describer.Verdicts,
            RefusesLeaders = describer.RefusesLeaders,
            LinkProblems = describer.LinkProblems,
            Backups = describer.Backups,
        });

    public Task<SiloHistory> GetHistoryAsync(ImmutableArray<HistoryMark> marks, bool wantsSizes) =>
        Task.FromResult(history.Tell(marks, wantsSizes));

    public Task<OriginCount[]> TakeOriginsAsync() => Task.FromResult(requests.Origins.Take());
}

/// <summary>Calls silos by address, like <see cref="ReplicaHomeClient"/>.</summary>
internal sealed partial class UsageClient(IServiceProvider services, TimeProvider time, ILogger<UsageClient> logger) : GrainServiceClient<IUsageService>(services)
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    // Shorter than the patience of SystemWatch, so that one silent silo does not hide the others.
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMilliseconds(700);

    /// <summary>Returns null if the silo does not answer.</summary>
    public Task<SiloUsage?> GetUsageAsync(SiloPlace silo) => AskAsync(silo, static service => service.GetUsageAsync(), CallTimeout);

    /// <summary>Returns null if the silo does not answer.</summary>
    public Task<SiloReport?> GetReportAsync(SiloPlace silo, ImmutableArray<ReportMark> marks) =>
        AskAsync(silo, service => service.GetReportAsync(marks), ReportTimeout);

    /// <summary>Returns null if the silo does not answer.</summary>
    public Task<SiloHistory?> GetHistoryAsync(SiloPlace silo, ImmutableArray<HistoryMark> marks, bool wantsSizes) =>
        AskAsync(silo, service => service.GetHistoryAsync(marks, wantsSizes), ReportTimeout);

    /// <summary>Returns null if the silo does not answer.</summary>
    public Task<OriginCount[]?> TakeOriginsAsync(SiloPlace silo) =>
        AskAsync(silo, static service => service.TakeOriginsAsync(), CallTimeout);

    private async Task<T?> AskAsync<T>(SiloPlace silo, Func<IUsageService, Task<T>> ask, TimeSpan patience)
        where T : class
    {
        try
        {
            return await ask(GetGrainService(silo.Address)).WaitAsync(patience, time);
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, exception.Message);
            return null;
        }
    }

    [LoggerMessage(1090, LogLevel.Debug, "Silo {Silo} did not report: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string silo, string reason);
}
