using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams;

namespace MultiDc.Fleet;

/// <summary>A device. The grain's key is its name.</summary>
internal interface IDeviceGrain : IGrainWithStringKey
{
    /// <summary>Returns when a majority of datacenters has the report on disk.</summary>
    Task<Device> ReportAsync(double celsius);

    /// <summary>Returns what is stored now. Null if the device has never reported.</summary>
    Task<Device?> GetAsync();
}

/// <summary>
/// A device can be active in the cluster of each datacenter. MultiDc refuses the write of an activation that has not seen the last one, and
/// Orleans then drops that activation. Memory can be behind too, so the calls that do not write read the state again.
/// </summary>
[GrainType("device"), ClusterGrain]
internal sealed partial class DeviceGrain(
    [PersistentState("device")] IPersistentState<Device> device, IOptions<FleetOptions> fleet, TimeProvider time,
    ILogger<DeviceGrain> logger) : Grain, IDeviceGrain, IRemindable
{
    private string Name => this.GetPrimaryKeyString();

    private TimeSpan Silence => TimeSpan.FromSeconds(fleet.Value.SilenceSeconds);

    public async Task<Device> ReportAsync(double celsius)
    {
        if (!device.RecordExists)
        {
            // This can be repeated. It comes first, so that every stored device is watched.
            await this.RegisterOrUpdateReminder("silence", Silence / 2, Silence / 2);
        }

        await StoreAsync(device.State.WithReport(Name, celsius, fleet.Value.Datacenter, time.GetUtcNow()));
        return device.State;
    }

    public async Task<Device?> GetAsync()
    {
        await device.ReadStateAsync();
        return device.RecordExists ? device.State : null;
    }

    // Only one cluster gets each tick. If that cluster is lost, another one goes on.
    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        var tick = (status.CurrentTickTime - status.FirstTickTime).Ticks / status.Period.Ticks;
        LogTick(logger, tick, Name, status.FirstTickTime.Ticks);
        if (await GetAsync() is { IsSilent: false } known && time.GetUtcNow() - known.ReportedAt > Silence)
        {
            // The alarm is published if and only if the new state is stored.
            var alarms = this.GetStreamProvider(Alarm.Provider).GetStream<Alarm>(StreamId.Create(Alarm.Namespace, Alarm.Key));
            alarms.PublishWithNextWrite(new Alarm(Name, known.ReportedAt));
            await StoreAsync(known with { IsSilent = true });
            LogSilent(logger, Name);
        }
    }

    private async Task StoreAsync(Device changed)
    {
        var before = device.State;
        device.State = changed;
        try
        {
            await device.WriteStateAsync();
        }
        catch
        {
            // The next call must not build on what was not stored.
            device.State = before;
            throw;
        }
    }

    [LoggerMessage(6600, LogLevel.Information, "Device {Device} has fallen silent")]
    private static partial void LogSilent(ILogger logger, string device);

    [LoggerMessage(6601, LogLevel.Debug, "Tick {Tick} of {Device} in the schedule from {FirstTickTime}")]
    private static partial void LogTick(ILogger logger, long tick, string device, long firstTickTime);
}
