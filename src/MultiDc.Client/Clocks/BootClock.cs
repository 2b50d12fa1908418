using System.Runtime.InteropServices;
using MultiDc.Client.Locks;

namespace MultiDc.Client.Clocks;

/// <summary>
/// A monotonic clock that continues while the machine is suspended. On Linux, the timestamps of .NET do not. All processes of a machine
/// share it. Its timers are those of .NET, so they can be late by the length of a suspension.
/// </summary>
internal sealed partial class BootClock(TimeProvider wall) : TimeProvider
{
    private const int ClockBootTime = 7;
    private const long NanosecondsPerSecond = 1_000_000_000;

    private static readonly bool HasBootTime = OperatingSystem.IsLinux() && ReadClock(ClockBootTime, out _) == 0;

    public static BootClock Instance { get; } = new(System);

    public override long TimestampFrequency => HasBootTime ? NanosecondsPerSecond : base.TimestampFrequency;

    /// <summary>Replaces the system's timestamps. A clock with timestamps or timers of its own, such as a test's, stays as it is.</summary>
    public static TimeProvider For(TimeProvider time)
    {
        var hasOwnTimestamps = new Func<long>(time.GetTimestamp).Method.DeclaringType != typeof(TimeProvider);
        return hasOwnTimestamps || !Alarm.Suits(time) ? time : new BootClock(time);
    }

    public override DateTimeOffset GetUtcNow() => wall.GetUtcNow();

    public override long GetTimestamp()
    {
        if (!HasBootTime)
        {
            return base.GetTimestamp();
        }

        // It fails only for an unknown clock.
        _ = ReadClock(ClockBootTime, out var now);
        return (now.Seconds * NanosecondsPerSecond) + now.Nanoseconds;
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime"), SuppressGCTransition]
    private static partial int ReadClock(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
