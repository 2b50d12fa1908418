using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Sends requests to the grains of streams, and tells which failures certainly had no effect.</summary>
internal sealed class GrainTransport(DurableStreamProvider provider) : IStreamTransport
{
    public async Task<StreamReply> SendAsync(StreamName stream, StreamRequest request)
    {
        try
        {
            return await provider.Grains.GetStream(stream.Grain).HandleAsync(request).ConfigureAwait(false);
        }
        catch (Exception refusal) when (refusal is GlobalGrainUnavailableException or MultiDcRejectedException { IsTransient: false })
        {
            // The relay has already retried for as long as that could help.
            return new(ReplyStatus.Unavailable, refusal.Message) { IsPermanent = true };
        }
        catch (Exception exception)
        {
            var isPermanent = provider.IsDisposed || exception is UnauthorizedAccessException or ObjectDisposedException;
            return new(ReplyStatus.Unknown, exception.Message) { IsPermanent = isPermanent };
        }
    }

    public void Detach(Func<Task> work) => ThreadPool.UnsafeQueueUserWorkItem(static start => _ = start(), work, preferLocal: false);
}
