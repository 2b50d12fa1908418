using MultiDc.Server.Hosting;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>Identifies the silo whose health is measured, and gives the timing of its replicas.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Silo">Its name.</param>
/// <param name="Process">A number that changes when it restarts.</param>
/// <param name="Options">Its options.</param>
internal sealed record HealthSettings(DatacenterId Datacenter, string Silo, long Process, MultiDcOptions Options)
{
    public TimeSpan Tick => Options.TickInterval;

    public TimeSpan PingInterval => Tick * Options.HeartbeatTicks;

    public TimeSpan ElectionTimeout => Tick * Options.ElectionTimeoutTicks;

    /// <summary>A shorter delay moves no leader. An operator who lengthens the election timeout also tolerates longer delays.</summary>
    public TimeSpan LeastExcess => HealthRules.Longest(TimeSpan.FromMilliseconds(100), ElectionTimeout / 6);
}
