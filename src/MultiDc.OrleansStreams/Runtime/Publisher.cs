using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Publishes the events of a process. Each stream has one numbered call in progress, and later events gather behind it. That keeps them in
/// order, and lets the stream drop a repeated or overtaken call.
/// </summary>
internal sealed class Publisher(StreamCaller caller, ProviderContext provider)
{
    private const int WaiterBytes = 256;

    private readonly Guid id = provider.Options.NewId();
    private readonly Lock gate = new();
    private readonly Dictionary<StreamName, Lane> lanes = [];
    private long sequence;

    /// <summary>Completes when the events are committed, or throws a <see cref="MultiDcStreamException"/>.</summary>
    public Task PublishAsync(StreamName stream, StreamEvent[] events)
    {
        var publication = new Publication(events, provider.Time.GetTimestamp());
        if ((StreamLimits.CheckPublication(publication.Bytes) ?? Enqueue(stream, publication)) is { } refusal)
        {
            Fail(stream, publication, refusal);
        }

        return publication.Task;
    }

    private StreamReply? Enqueue(StreamName stream, Publication publication)
    {
        lock (gate)
        {
            // A stream that is blocked must leave room for the others.
            var lane = lanes.GetValueOrDefault(stream);
            if (lane?.Bytes >= provider.Options.BufferBytes / 2)
            {
                return new(ReplyStatus.Full, $"{lane.Bytes} bytes of earlier events are still waiting in this process");
            }

            var bytes = publication.Bytes + WaiterBytes;
            while (!provider.Outgoing.TryTake(bytes))
            {
                if (!TryMakeRoom((lane?.Bytes ?? 0) + bytes))
                {
                    return new(ReplyStatus.Full, provider.Outgoing.Refusal);
                }
            }

            if (lane is not null)
            {
                lane.Add(publication);
                return null;
            }

            lanes[stream] = new();
            lanes[stream].Add(publication);
        }

        caller.Transport.Detach(() => SendAllAsync(stream));
        return null;
    }

    // Several blocked streams can fill the buffer together. The one with the most waiting events then loses its newest.
    private bool TryMakeRoom(long wantedBytes)
    {
        var (stream, longest) = lanes.DefaultIfEmpty().MaxBy(static one => one.Value?.Bytes);
        if (longest is null || longest.Bytes <= wantedBytes)
        {
            return false;
        }

        var newest = longest.TakeNewest();
        provider.Outgoing.Release(newest.Bytes + WaiterBytes);
        Fail(stream, newest, new(ReplyStatus.Full, provider.Outgoing.Refusal));
        return true;
    }

    private async Task SendAllAsync(StreamName stream)
    {
        var reply = StreamReply.Done;
        while (TakeNext(stream) is [.., var newest] group)
        {
            if (provider.Time.GetElapsedTime(newest.BeganAt) < caller.Timeout)
            {
                StreamEvent[] events = [.. group.SelectMany(static one => one.Events)];
                var request = new StreamRequest.Publish(id, Interlocked.Increment(ref sequence), events);
                reply = await caller.CallAsync(stream, request, newest.BeganAt);
            }
            else if (reply.Status is not (ReplyStatus.Full or ReplyStatus.Unavailable))
            {
                reply = new(ReplyStatus.Unavailable, "the timeout has passed while earlier events were being sent");
            }

            foreach (var publication in group)
            {
                provider.Outgoing.Release(publication.Bytes + WaiterBytes);
                if (reply.IsDone)
                {
                    publication.SetResult();
                }
                else
                {
                    Fail(stream, publication, reply);
                }
            }
        }
    }

    private List<Publication> TakeNext(StreamName stream)
    {
        lock (gate)
        {
            var group = lanes[stream].Take();
            if (group.Count == 0)
            {
                lanes.Remove(stream);
            }

            return group;
        }
    }

    private void Fail(StreamName stream, Publication publication, StreamReply reply)
    {
        provider.Metrics.CountFailure(provider, reply);
        publication.SetException(reply.ToException(stream));
    }

    private sealed class Lane
    {
        private readonly LinkedList<Publication> waiting = new();

        public long Bytes { get; private set; }

        public void Add(Publication publication)
        {
            waiting.AddLast(publication);
            Bytes += publication.Bytes + WaiterBytes;
        }

        public Publication TakeNewest()
        {
            var newest = waiting.Last!.Value;
            waiting.RemoveLast();
            Bytes -= newest.Bytes + WaiterBytes;
            return newest;
        }

        public List<Publication> Take()
        {
            var group = new List<Publication>();
            var bytes = 0L;
            while (waiting.First?.Value is { } next && (group.Count == 0 || bytes + next.Bytes <= StreamLimits.PageBytes))
            {
                waiting.RemoveFirst();
                group.Add(next);
                bytes += next.Bytes;
                Bytes -= next.Bytes + WaiterBytes;
            }

            return group;
        }
    }

    private sealed class Publication(StreamEvent[] events, long beganAt)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StreamEvent[] Events { get; } = events;

        public long Bytes { get; } = StreamEvent.SizeOf(events);

        public long BeganAt => beganAt;
    }
}
