namespace MultiDc.Simulation.Backups;

/// <summary>A process's view of its machine's clock. No timer fires after the process is killed, so it does nothing more.</summary>
internal sealed class ProcessClock(TimeProvider machine) : TimeProvider
{
    public bool IsKilled { get; set; }

    public override long TimestampFrequency => machine.TimestampFrequency;

    public override long GetTimestamp() => machine.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => machine.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        return machine.CreateTimer(CallIfAlive, state, dueTime, period);

        void CallIfAlive(object? given)
        {
            if (!IsKilled)
            {
                callback(given);
            }
        }
    }
}
