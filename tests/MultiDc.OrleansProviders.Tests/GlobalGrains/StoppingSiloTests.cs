using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.GlobalGrains.Guard;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Gives a test the silo "moon" to stop gracefully. Its clock stands still, so its waits never expire.</summary>
public abstract class StoppingSiloTests(World world) : WorldTests(world)
{
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    // Gives a silo that does not wait the time to do harm.
    protected static readonly TimeSpan HarmTime = TimeSpan.FromSeconds(2);

    protected Task? Stopped { get; private set; }

    protected static ISiloBuilder MakePatient(ISiloBuilder silo) => silo
        .Configure<MultiDcGlobalGrainOptions>(static options => options.Time = new StoppedClock())
        .Configure<HostOptions>(static options => options.ShutdownTimeout = Patience);

    protected async Task WithMoonAsync(Func<Task> test)
    {
        await World.StartAsync("moon", configure: static silo => MakePatient(silo));
        try
        {
            await World.SettleAsync();
            await test();
        }
        finally
        {
            await (Stopped ?? World.StopAsync("moon"));
        }
    }

    protected async Task BeginStopAsync()
    {
        var silo = Service<LocalSilo>("moon");
        Stopped = World.StopAsync("moon");
        await World.UntilAsync(() => silo.State.IsStopping);
        await Task.WhenAny(Stopped, Task.Delay(HarmTime));
    }

    // Its timers still fire.
    private sealed class StoppedClock : TimeProvider
    {
        public override long GetTimestamp() => 0;
    }
}
