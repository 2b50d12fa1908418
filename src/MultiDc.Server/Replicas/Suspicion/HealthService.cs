using MultiDc.Server.Basics;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>
/// Answers the pings of silos in the same Orleans cluster. Orleans hashes its
/// full name, which therefore must not change.
/// </summary>
[Alias("MultiDc.IHealthService")]
internal interface IHealthService : IGrainService
{
    [Alias("GetHealth")]
    Task<HealthReport> GetHealthAsync();
}

/// <inheritdoc/>
internal sealed class HealthService(GrainId id, Silo silo, ILoggerFactory loggers, HealthMonitor monitor)
    : GrainService(id, silo, loggers), IHealthService
{
    public Task<HealthReport> GetHealthAsync() => Task.FromResult(monitor.Report);
}

/// <summary>Calls the <see cref="IHealthService"/> of a silo by its address.</summary>
internal sealed class HealthClient(IServiceProvider services) : GrainServiceClient<IHealthService>(services)
{
    public Task<HealthReport> GetHealthAsync(SiloAddress silo) => GetGrainService(silo).GetHealthAsync();
}
