using Microsoft.Extensions.Logging;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Routing;

/// <summary>Reads from this cluster's router, and feeds the <see cref="Inbox"/> of this process.</summary>
internal sealed partial class Receiver(Guid self, Routers routers, Sender sender, IInboxSink sink, ILogger logger)
{
    private const int FailuresOfWarning = 4;

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends with the first read. No message that is sent afterwards can be missed unnoticed.</summary>
    public Task Ready => ready.Task;

    public async Task RunAsync(CancellationToken stop)
    {
        var inbox = new Inbox(self, static () => Uptime.Now, sink);
        var (checkAt, reportAt, failures) = (TimeSpan.Zero, TimeSpan.Zero, 0);
        while (!stop.IsCancellationRequested)
        {
            Page? page = null;
            try
            {
                page = await routers.ReadAsync(inbox.Cursor);
                inbox.Accept(page);
                ready.TrySetResult();
                failures = 0;
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                if (page is not null)
                {
                    // The inbox has moved on, but the page was not delivered whole.
                    sink.Lose(new(CloseReason.Gap, TimeSpan.MaxValue));
                }

                LogNotRead(logger, ++failures == FailuresOfWarning ? LogLevel.Warning : LogLevel.Debug, exception.Message);
                await Task.Delay(Limits.RetryPause, stop);
            }

            var now = Uptime.Now;
            if (now >= checkAt)
            {
                checkAt = now + CheckPeriod;
                inbox.Check();
            }

            if (now >= reportAt)
            {
                reportAt = now + Limits.Patience;
                sender.Report(inbox.ListSilent());
            }
        }
    }

    [LoggerMessage(EventId = 6902, Message = "This server gets no SignalR messages from other processes. If this lasts, it closes its "
        + "connections. Check that the silos of its cluster run and reference MultiDc.SignalR: {Reason}")]
    private static partial void LogNotRead(ILogger logger, LogLevel level, string reason);
}
