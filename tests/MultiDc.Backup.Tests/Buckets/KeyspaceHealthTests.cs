using MultiDc.Backup.Scheduling;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Buckets;

public sealed class KeyspaceHealthTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    [InlineData(365 * 24)]
    [InlineData(-365 * 24)]
    public void A_clock_step_does_not_change_the_age_of_a_backup(int hours)
    {
        var plan = BackupPlan.Read(new() { To = "unused", Encryption = "none" }, []);
        var keyspace = new KeyspaceDescriptor("shop", 1, [new("dc1")]);
        var clock = new TwoClocks();
        var health = new KeyspaceHealth(clock);
        health.NoteStored(clock.GetUtcNow());
        clock.Elapsed = TimeSpan.FromMinutes(30);

        clock.Shift = TimeSpan.FromHours(hours);
        Assert.Equal(clock.Elapsed, health.Describe(keyspace, plan).Age);
        health.NoteStored(clock.GetUtcNow().AddSeconds(-5));
        clock.Shift = default;
        Assert.Equal(TimeSpan.FromSeconds(5), health.Describe(keyspace, plan).Age);
    }

    private sealed class TwoClocks : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public TimeSpan Shift { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(60) + Elapsed + Shift;
    }
}
