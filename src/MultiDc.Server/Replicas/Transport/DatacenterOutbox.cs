using System.Collections.Immutable;
using System.Threading.Channels;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>The settings and services that all outboxes of a silo share.</summary>
/// <param name="Credential">The credential of this silo.</param>
/// <param name="Options">The bounds.</param>
/// <param name="Scheduler">Runs the sending, beside the pumps and apart from the grains.</param>
/// <param name="Time">Timeouts.</param>
/// <param name="Metrics">Counts what is sent and dropped.</param>
/// <param name="Logger">Logs parcels that were not confirmed.</param>
internal sealed record OutboxSurroundings(
    SiloCredential Credential, OutboxOptions Options, TaskScheduler Scheduler, TimeProvider Time, ReplicaMetrics Metrics, ILogger Logger)
{
    /// <summary>Null unless <see cref="LinkOptions.DiscoverSilos"/> is set.</summary>
    public DiscoverySetup? Discovery { get; init; }

    /// <summary>Opens further connections, which takes too long for a pump's thread.</summary>
    public TaskScheduler OpeningScheduler { get; init; } = TaskScheduler.Default;
}

/// <summary>
/// Sends the messages of this silo's replicas over one connection to a datacenter. Frames that arrive while others are being sent, or while
/// the pumps' threads are busy, travel together. Both the waiting frames and the unconfirmed ones are limited. If the datacenter is down or
/// too slow, both limits are reached, and frames are dropped. Raft sends them again.
/// </summary>
internal sealed partial class DatacenterOutbox : IDisposable
{
    private readonly IDatacenterLink link;
    private readonly string receiverKey;
    private readonly OutboxBudget budget;
    private readonly SiloCredential credential;
    private readonly OutboxOptions options;
    private readonly TimeProvider time;
    private readonly ReplicaMetrics metrics;
    private readonly ILogger logger;
    private readonly KeyValuePair<string, object?> tag;
    private readonly Channel<Waiting> waiting;
    private readonly int confirmEvery;
    private readonly SemaphoreSlim window;
    private readonly CancellationTokenSource stopping = new();
    private long takenBytes;
    private long takenTicket;

    /// <param name="link">The connection.</param>
    /// <param name="receiverKey">The key of the <see cref="IRaftReceiverGrain"/>.</param>
    /// <param name="budget">The memory of the datacenter's outboxes.</param>
    /// <param name="surroundings">The silo.</param>
    public DatacenterOutbox(IDatacenterLink link, string receiverKey, OutboxBudget budget, OutboxSurroundings surroundings)
    {
        this.link = link;
        this.receiverKey = receiverKey;
        this.budget = budget;
        (credential, options, var scheduler, time, metrics, logger) = surroundings;
        tag = new("datacenter", link.Datacenter.Value);
        confirmEvery = Math.Min(options.ConfirmEvery, options.MaxParcelsInFlight);
        window = new(options.MaxParcelsInFlight / confirmEvery);
        waiting = Channel.CreateBounded<Waiting>(new BoundedChannelOptions(options.MaxWaitingFrames) { SingleReader = true });
        Completion = Task.Factory.StartNew(RunAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap();
    }

    /// <summary>The connection.</summary>
    public IDatacenterLink Link => link;

    /// <summary>Ends after <see cref="Dispose"/>.</summary>
    public Task Completion { get; }

    /// <summary>Called with a ticket when its frame and all earlier ones are confirmed, or count as lost.</summary>
    public Action<long>? Settled { get; init; }

    /// <summary>Sends the frame with the next parcel. False if it is dropped.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="ticket">A growing number for <see cref="Settled"/>, or zero.</param>
    public bool Add(ReplicaFrame frame, long ticket = 0)
    {
        var bytes = OutboxBudget.BytesOf(frame);
        if (budget.TryTake(bytes, Volatile.Read(ref takenBytes)))
        {
            Interlocked.Add(ref takenBytes, bytes);
            if (waiting.Writer.TryWrite(new(frame, ticket)))
            {
                return true;
            }

            Return(bytes);
        }

        metrics.FramesDropped.Add(1, tag);
        return false;
    }

    /// <summary>Has the frames added so far confirmed without waiting for more. If the queue is full, that happens soon anyway.</summary>
    public void RequestConfirmation() => waiting.Writer.TryWrite(default);

    /// <summary>Sends no more.</summary>
    public void Dispose()
    {
        waiting.Writer.TryComplete();
        stopping.Cancel();
    }

    private void Return(long bytes)
    {
        Interlocked.Add(ref takenBytes, -bytes);
        budget.Return(bytes);
    }

    private async Task RunAsync()
    {
        try
        {
            // A group of parcels takes a place when its first one is sent. It frees that and its memory when its last one is confirmed.
            var (parcels, bytes) = (0, 0L);
            while (await waiting.Reader.WaitToReadAsync(stopping.Token))
            {
                if (parcels == 0)
                {
                    await window.WaitAsync(stopping.Token);
                }

                var parcel = TakeParcel(ref bytes, out var mustConfirm);
                var isLast = ++parcels == confirmEvery || bytes >= budget.ConfirmAfterBytes || mustConfirm;
                _ = SendAsync(parcel, isLast, bytes, takenTicket);
                (parcels, bytes) = isLast ? (0, 0) : (parcels, bytes);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Disposed of.
        }
    }

    private RaftParcel TakeParcel(ref long groupBytes, out bool mustConfirm)
    {
        mustConfirm = false;
        var frames = ImmutableArray.CreateBuilder<ReplicaFrame>();

        // Frames can arrive meanwhile, and a gateway limits the fields of a message.
        var bytes = 0;
        while (bytes < options.MaxParcelBytes && frames.Count < options.MaxWaitingFrames && waiting.Reader.TryRead(out var next))
        {
            if (next.Frame is not { } frame)
            {
                mustConfirm = true;
                continue;
            }

            takenTicket = Math.Max(takenTicket, next.TicketNumber);
            bytes += frame.Messages.Length;
            groupBytes += OutboxBudget.BytesOf(frame);
            frames.Add(frame);
        }

        return new(frames.DrainToImmutable());
    }

    private async Task SendAsync(RaftParcel parcel, bool isConfirmed, long groupBytes, long ticket)
    {
        try
        {
            if (!link.TryGetGrain<IRaftReceiverGrain>(receiverKey, out var receiver))
            {
                metrics.FramesDropped.Add(parcel.Frames.Length, tag);
            }
            else
            {
                metrics.ParcelsSent.Add(1, tag);
                metrics.FramesSent.Add(parcel.Frames.Length, tag);
                metrics.BytesSent.Add(parcel.Frames.Sum(static frame => frame.Messages.Length), tag);
                if (isConfirmed)
                {
                    // A closed connection brings no more confirmations.
                    using var given = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token, link.Lost);
                    await receiver.ReceiveAsync(parcel, credential).WaitAsync(options.ParcelTimeout, time, given.Token);
                }
                else
                {
                    await receiver.ReceiveOneWayAsync(parcel, credential);
                }
            }
        }
        catch (Exception exception)
        {
            // No gateway answers, the confirmation did not arrive in time, or this silo stops and has closed its connections before its
            // pumps. The messages are lost, and Raft sends them again.
            LogNotSent(logger, link.Datacenter, exception.Message);

            // A lane has a detour, so it also rests if its silo refuses parcels. After a closed connection it is down anyway.
            if (exception is TimeoutException || (link is Lane && exception is not OperationCanceledException))
            {
                link.NoteUnanswered();
            }
        }
        finally
        {
            if (isConfirmed)
            {
                Return(groupBytes);
                window.Release();
                Settled?.Invoke(ticket);
            }
        }
    }

    // Without a frame, this is a request for a confirmation.
    private readonly record struct Waiting(ReplicaFrame? Frame, long TicketNumber);

    [LoggerMessage(1020, LogLevel.Debug, "Raft messages for datacenter {Datacenter} may be lost: {Reason}")]
    private static partial void LogNotSent(ILogger logger, DatacenterId datacenter, string reason);
}
