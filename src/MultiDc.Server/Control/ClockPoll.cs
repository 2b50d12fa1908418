using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control;

/// <summary>Reads the clocks of all datacenters for <see cref="LoginClock"/>.</summary>
internal sealed partial class ClockPoll(
    LoginClock clock, IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<ClockPoll> logger) : IBackgroundJob
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<DatacenterId, long> readAt = new();
    private DateTimeOffset lastRun = time.GetUtcNow();
    private long? steppedAt;
    private bool wasWrong;

    private TimeSpan Offset => time.GetUtcNow() - clock.GetUtcNow();

    public TimeSpan? NextPause(Periods periods) => periods.LocalCheck;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        if ((time.GetUtcNow() - lastRun).Duration() > Tolerance)
        {
            steppedAt = time.GetTimestamp();
        }

        lastRun = time.GetUtcNow();
        await Task.WhenAll(links.Datacenters.Where(IsDue).Select(ReadAsync)).WaitAsync(stoppingToken);
        var isWrong = Offset.Duration() > Tolerance;
        if (isWrong && !wasWrong)
        {
            LogWrongClock(logger, (long)Offset.TotalSeconds);
        }

        wasWrong = isWrong;
    }

    [LoggerMessage(1811, LogLevel.Debug, "Cannot read the clocks of a datacenter")]
    public partial void LogFailure(Exception exception);

    // When this machine's clock has stepped, others may be about to follow.
    private bool IsDue(DatacenterId datacenter) => (steppedAt is { } step && time.GetElapsedTime(step) < MaxAge)
        || !readAt.TryGetValue(datacenter, out var at) || time.GetElapsedTime(at) > MaxAge;

    private async Task ReadAsync(DatacenterId datacenter)
    {
        if (!links.TryGetLink(datacenter, out var link) || !link.IsUp || !link.TryGetGrain<IUsageGrain>(datacenter.Value, out var grain))
        {
            return;
        }

        RequestContext.Set(SignedReplica.ContextKey, gate.Own.Proof.ToArray());
        try
        {
            var silos = await grain.GetUsageAsync().WaitAsync(CallTimeout, time);
            if (silos.Select(static silo => silo.Clock).OfType<DateTimeOffset>().ToArray() is [_, ..] clocks)
            {
                clock.Learn(datacenter, clocks, links.Datacenters);
                readAt[datacenter] = time.GetTimestamp();
            }
        }
        catch (Exception exception)
        {
            // The other datacenters still count.
            LogFailure(exception);
        }
    }

    [LoggerMessage(
        1812, LogLevel.Warning,
        "This machine's clock differs from those of the other silos by {Seconds} s. Logins use the time of the majority, but certificates "
        + "may be refused. Synchronize the clocks")]
    private static partial void LogWrongClock(ILogger logger, long seconds);
}
