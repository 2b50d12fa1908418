using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using MultiDc.Client.Identity;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Locks;

/// <summary>Renews leases over a blocking socket, without Orleans and without the thread pool. A silo makes the actual calls.</summary>
internal sealed partial class DirectRenewal(DatacenterLinks links, ITicketSource? tickets, CancellationToken ended)
{
    private const long WarningPeriodMs = 60_000;

    private readonly ILogger logger = links.Loggers.CreateLogger<DirectRenewal>();
    private uint lastTurn = uint.MaxValue;
    private long quietUntilMs;

    /// <summary>Null for a client without sockets. Also for a wrapper, which may change keys or stand for a fault.</summary>
    public static DirectRenewal? Of(IMultiDcClient client) => client switch
    {
        MultiDcClient { Links: DatacenterLinks plain } real => new(plain, null, real.Ended),
        MultiDcClient { Links: TicketedLinks { Inner: DatacenterLinks inner } ticketed } real => new(inner, ticketed.Tickets, real.Ended),
        _ => null,
    };

    /// <summary>Sends one request, and reports each answer as it comes, so that a slow shard delays no other.</summary>
    public static void Ask(DirectWay way, RenewalRequest request, Action<RenewalAnswer> report)
    {
        using var socket = new Socket(way.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var limit = new Alarm(socket.Dispose);
        limit.Change(request.Timeout, Timeout.InfiniteTimeSpan);
        using var stream = way.Open(socket);
        stream.Write(RenewalWire.Encode(request));
        var head = new byte[RenewalWire.HeadBytes];
        while (true)
        {
            stream.ReadExactly(head);
            var body = new byte[RenewalWire.BodyBytesOf(head)];
            stream.ReadExactly(body);
            var answer = RenewalWire.DecodeAnswer(body, request.Locks.Length);
            if (answer.Outcome == RenewalOutcome.End)
            {
                return;
            }

            report(answer);
        }
    }

    /// <summary>Asks the silo that served last, and others if it fails. A call that begins meanwhile asks the next silo.</summary>
    public void Renew(RenewedLock[] locks, TimeSpan timeout, Action<RenewalAnswer> report)
    {
        var (startedAt, ways, isServed, problem) = (Stopwatch.GetTimestamp(), links.FindDirectWays(), false, "no silo is known");
        for (var i = 0; i < ways.Length && !ended.IsCancellationRequested && Stopwatch.GetElapsedTime(startedAt) < timeout; i++)
        {
            var turn = Interlocked.Increment(ref lastTurn);
            var way = ways[turn % ways.Length];
            try
            {
                var isWhole = true;
                Ask(way, new(way.ClusterId, tickets?.Current ?? [], timeout, locks), answer =>
                {
                    report(answer);
                    isServed |= answer.Outcome != RenewalOutcome.Failed;
                    (isWhole, problem) = answer.Outcome == RenewalOutcome.Failed ? (false, answer.Detail) : (isWhole, problem);
                });
                if (isWhole)
                {
                    Volatile.Write(ref lastTurn, unchecked(turn - 1));
                }
            }
            catch (Exception exception)
            {
                problem = $"{way.Endpoint}: {exception.Message}";
            }

            if (isServed)
            {
                Warn(way.Endpoint);
                return;
            }
        }

        LogFailed(logger, problem);
    }

    private void Warn(IPEndPoint silo)
    {
        if (Environment.TickCount64 >= Volatile.Read(ref quietUntilMs))
        {
            Volatile.Write(ref quietUntilMs, Environment.TickCount64 + WarningPeriodMs);
            LogLate(logger, silo, ThreadPool.ThreadCount, ThreadPool.PendingWorkItemCount);
        }
    }

    [LoggerMessage(4030, LogLevel.Warning, "The renewal of locks was late, so the silo at {Silo} has made it. MultiDc may be slow,"
        + " or the thread pool of this process may be starved: it has {Threads} threads, and {Waiting} work items wait")]
    private static partial void LogLate(ILogger logger, IPEndPoint silo, int threads, long waiting);

    [LoggerMessage(4031, LogLevel.Debug, "The renewal of locks is late, and no silo has made it instead: {Problem}")]
    private static partial void LogFailed(ILogger logger, string problem);
}
