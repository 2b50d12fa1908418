using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.GlobalGrains.Health;

/// <summary>Checks whether this silo or client can call global grains. It sends no request to MultiDc.</summary>
internal sealed class GrainHealthCheck(IServiceProvider services) : IHealthCheck
{
    public const string Name = "multidc-grains";

    // Orleans spreads the relay grains over the gateways.
    private const int AskedRelays = 4;

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var readiness = services.GetService<LocalSilo>() is { } silo
            ? Readiness.OfSilo(silo.State)
            : await AskSilosAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        return new(readiness.Status == HealthStatus.Unhealthy ? context.Registration.FailureStatus : readiness.Status, readiness.Reason);
    }

    private async Task<Readiness> AskSilosAsync() =>
        Readiness.OfClient(await Task.WhenAll(Enumerable.Range(0, AskedRelays).Select(AskAsync)).ConfigureAwait(false));

    private async Task<Readiness> AskAsync(int relay)
    {
        try
        {
            // Orleans' own timeout may fire a second late.
            return await services.GetRequiredService<ClusterDelivery>().AskReadinessAsync(relay)
                .WaitAsync(ReadinessRequest.Timeout).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            return new(HealthStatus.Unhealthy, $"a silo of this client's cluster does not answer: {exception.Message}");
        }
    }
}
