using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Asks one stream to take the entries that one activation has committed, until it has them or the activation ends.</summary>
internal sealed class OutboxNotifier(StreamName stream, string source, StreamCaller caller, ProviderContext provider)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private long bytes;
    private ulong written;
    private string? newest;
    private string? taken;
    private volatile bool isClosed;

    /// <summary>The size of the entries that the stream has not confirmed.</summary>
    public long Bytes => Volatile.Read(ref bytes);

    /// <param name="entry">The new entry. Null if one with a lower name might commit later.</param>
    /// <param name="size">Its size.</param>
    /// <param name="revision">The revision of its write. Zero if that is not known.</param>
    public void Add(string? entry, long size, ulong revision)
    {
        provider.Metrics.OutboxBytes.Add(size, provider.Tag);
        lock (gate)
        {
            newest = entry;
            var areAllKnown = revision > 0 && (bytes == 0 || written > 0);
            written = areAllKnown ? Math.Max(written, revision) : 0;
            bytes += size;
            if (bytes > size)
            {
                return;
            }
        }

        caller.Transport.Detach(RunAsync);
    }

    public void Close() => isClosed = true;

    private async Task RunAsync()
    {
        while (true)
        {
            long announced;
            string? through;
            ulong revision;
            lock (gate)
            {
                announced = bytes;
                through = newest;
                revision = written;
            }

            var request = new StreamRequest.Collect(source, through is null ? null : taken) { Revision = revision };
            var reply = await caller.CallAsync(stream, request);
            if (reply.IsDone)
            {
                taken = through;
            }
            else
            {
                provider.Logger.TaskFailed(LogLevel.Information, stream, "take events from an outbox", reply.Detail);
                await Task.Delay(RetryPause, provider.Time);
            }

            if ((reply.IsDone || isClosed) && Release(announced) == 0)
            {
                return;
            }
        }
    }

    private long Release(long size)
    {
        provider.Metrics.OutboxBytes.Add(-size, provider.Tag);
        lock (gate)
        {
            return bytes -= size;
        }
    }
}
