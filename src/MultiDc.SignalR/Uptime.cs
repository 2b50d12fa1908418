namespace MultiDc.SignalR;

/// <summary>A monotonic clock. It is not the application's own TimeProvider, which may be a fake one that stands still.</summary>
internal static class Uptime
{
    private static readonly long Start = TimeProvider.System.GetTimestamp();

    public static TimeSpan Now => TimeProvider.System.GetElapsedTime(Start);
}
