using Microsoft.Extensions.Options;

namespace MultiDc.Fleet;

/// <summary>Made-up devices that report to this process. Now and then one of them pauses for long enough to be marked.</summary>
internal sealed partial class SimulatedDevices(
    IGrainFactory grains, IOptions<FleetOptions> fleet, TimeProvider time, ILogger<SimulatedDevices> logger) : BackgroundService
{
    private const double PauseProbability = 0.015;
    private static readonly string[] Kinds = ["freezer", "pump", "truck", "turbine"];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(Enumerable.Range(0, fleet.Value.SimulatedDevices).Select(number => ReportAsync(number, stoppingToken)));

    private async Task ReportAsync(int number, CancellationToken stop)
    {
        var (round, kind) = Math.DivRem(number, Kinds.Length);
        var name = $"{Kinds[kind]}-{fleet.Value.Datacenter}-{round + 1}";
        var silence = TimeSpan.FromSeconds(fleet.Value.SilenceSeconds);
        for (var celsius = -18.0 + (kind * 24); ; celsius += Random.Shared.NextDouble() - 0.5)
        {
            try
            {
                await grains.GetGrain<IDeviceGrain>(name).ReportAsync(Math.Round(celsius, 1)).WaitAsync(stop);
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException)
            {
                LogFailed(logger, name, exception.Message);
            }

            await Task.Delay(Random.Shared.NextDouble() < PauseProbability ? silence * 3 : silence / 5, time, stop);
        }
    }

    [LoggerMessage(6602, LogLevel.Warning, "A report of {Device} has failed, and the device goes on with the next: {Reason}")]
    private static partial void LogFailed(ILogger logger, string device, string reason);
}
