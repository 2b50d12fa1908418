using System.Net;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;

namespace MultiDc.Consul.Http;

/// <summary>Logs denied requests, and refused registrations, which many clients keep to themselves. Visitors cannot fill the log.</summary>
internal sealed partial class RefusalLog(ILoggerFactory loggers, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly ILogger audit = loggers.CreateLogger("MultiDc.Audit");
    private readonly ILogger logger = loggers.CreateLogger("MultiDc.Consul");
    private (long Count, long LoggedAt) denied;
    private (long Count, long LoggedAt) refused;

    public void Add(HttpContext context, Route? route, RefusedException refusal)
    {
        if (refusal.Status == StatusCodes.Status403Forbidden && IsDue(ref denied))
        {
            LogDenied(audit, context.Connection.RemoteIpAddress, denied.Count);
        }
        else if (refusal.Status is 400 or 413 && route?.Path.EndsWith("/register", StringComparison.Ordinal) == true && IsDue(ref refused))
        {
            // What a message quotes may be a URL with a password.
            var reason = Url().Replace(Services.CheckResult.Cut(refusal.Message, 300), "(a URL)").ReplaceLineEndings(" ");
            LogRefused(logger, context.Connection.RemoteIpAddress, refused.Count, reason);
        }
    }

    private bool IsDue(ref (long Count, long LoggedAt) kind)
    {
        var (count, last) = (Interlocked.Increment(ref kind.Count), Volatile.Read(ref kind.LoggedAt));
        return (count == 1 || time.GetElapsedTime(last) >= Pause)
            && Interlocked.CompareExchange(ref kind.LoggedAt, time.GetTimestamp(), last) == last;
    }

    [GeneratedRegex(@"\S*[@?]\S*")]
    private static partial Regex Url();

    [LoggerMessage(7105, LogLevel.Information,
        "Consul's API has denied a request from {Address}, and {Count} since its start. At most one line in 10 s")]
    private static partial void LogDenied(ILogger logger, IPAddress? address, long count);

    [LoggerMessage(7111, LogLevel.Warning,
        "Consul's API has refused a registration from {Address}, and {Count} since its start: {Reason}")]
    private static partial void LogRefused(ILogger logger, IPAddress? address, long count, string reason);
}
