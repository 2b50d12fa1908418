using System.Diagnostics.Metrics;
using Microsoft.Extensions.Hosting;
using MultiDc.Server.Replicas.Suspicion;

namespace MultiDc.Server.Diagnostics;

/// <summary>Publishes this silo's verdict on itself, and the delays from which it follows.</summary>
internal sealed class HealthMetrics(HealthMonitor health, IMeterFactory? meters = null) : IHostedService, IDisposable
{
    private const string MeterName = "MultiDc";

    private readonly Meter meter = meters?.Create(MeterName) ?? new Meter(MeterName);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        meter.CreateObservableGauge(
            "multidc.silo.degraded", () => ObserveVerdict(isRecovering: false), null,
            "1 while the silo is much slower than the others, otherwise 0. By cause: disk, process or network.");
        meter.CreateObservableGauge(
            "multidc.silo.recovering", () => ObserveVerdict(isRecovering: true), null,
            "1 while a silo that was degraded is quick again but gets no leaders yet, otherwise 0. By cause.");
        meter.CreateObservableGauge(
            "multidc.silo.delay", () => ObserveCauses(cause => health.Report.Delays.Of(cause).TotalSeconds), "s",
            "The delay that the silo has recently added to requests. By cause: disk, process or network.");
        meter.CreateObservableGauge(
            "multidc.store.hung", () => health.IsStoreHung ? 1 : 0, null,
            "1 if the store has not responded for at least 10 seconds, otherwise 0.");
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => meter.Dispose();

    private static IEnumerable<Measurement<double>> ObserveCauses(Func<SlowPart, double> read) => Enum.GetValues<SlowPart>()
        .Select(cause => new Measurement<double>(read(cause), new KeyValuePair<string, object?>("cause", Degradation.NameOf(cause))));

    private IEnumerable<Measurement<double>> ObserveVerdict(bool isRecovering)
    {
        var verdict = health.Report.Verdict;
        return ObserveCauses(cause => verdict?.Cause == cause && verdict.IsRecovering == isRecovering ? 1 : 0);
    }
}
