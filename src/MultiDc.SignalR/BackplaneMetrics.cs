using System.Diagnostics.Metrics;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR;

/// <summary>The metrics of the backplane, under the name <c>MultiDc</c>.</summary>
internal sealed class BackplaneMetrics
{
    private static readonly KeyValuePair<string, object?> InSender = new("queue", "sender");
    private static readonly KeyValuePair<string, object?> InRouter = new("queue", "router");
    private static readonly KeyValuePair<string, object?> InConnection = new("queue", "connection");

    private readonly Counter<long> closed;
    private readonly UpDownCounter<long> queued;

    public BackplaneMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MultiDc");
        Sent = meter.CreateCounter<long>("multidc.signalr.sent", "{message}", "Messages that this process has sent to the backplane.");
        Refused = meter.CreateCounter<long>("multidc.signalr.refused", "{message}",
            "Messages that were not sent, because unfinished sends filled the queue of this process.");
        closed = meter.CreateCounter<long>("multidc.signalr.closed", "{connection}",
            "Connections that were closed because they may have missed a message. By reason: gap, unreachable, behind, slow or stopping.");
        queued = meter.CreateUpDownCounter<long>("multidc.signalr.queued", "By",
            "Messages in memory, including those kept for a retry. By queue: sender, router or connection.");
    }

    public Counter<long> Sent { get; }

    public Counter<long> Refused { get; }

    public void CountClosed(CloseReason reason) =>
        closed.Add(1, new KeyValuePair<string, object?>("reason", $"{reason}".ToLowerInvariant()));

    public void AddToSender(long bytes) => queued.Add(bytes, InSender);

    public void AddToRouter(long bytes) => queued.Add(bytes, InRouter);

    public void AddToConnection(long bytes) => queued.Add(bytes, InConnection);
}
