namespace MultiDc.SignalR.Core;

/// <summary>The bounds and periods of the backplane. docs/develop/signalr.md lists them.</summary>
internal static class Limits
{
    public const int MaxNameLength = 1024;
    public const int MaxMessageBytes = 1 << 20;
    public const int MaxSenderBytes = 16 << 20;
    public const int MaxRouterBytes = 64 << 20;
    public const int MaxConnectionBytes = 4 << 20;
    public const int MaxInvocationsOfConnection = 1024;

    /// <summary>A batch or a page ends with the item that reaches this size.</summary>
    public const int BatchBytes = 256 << 10;

    /// <summary>The timeout of the backplane's grain calls.</summary>
    public const string CallTimeout = "00:00:08";

    public static readonly TimeSpan HeartbeatPeriod = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a send waits for a cluster.</summary>
    public static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long messages are kept for a retry, and how long a process or router may be silent.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>How long servers remember a silent sender.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromHours(1);
}
