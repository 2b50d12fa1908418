using System.Collections.Immutable;
using System.Threading.Channels;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Sends the messages of this silo's replicas to one datacenter. Frames that arrive while others are being sent, or while the pumps'
/// threads are busy, travel together. Both the waiting frames and the unconfirmed ones are limited. If the datacenter is down or too slow,
/// both limits are reached, and frames are dropped. Raft sends them again.
/// </summary>
internal sealed partial class DatacenterOutbox : IDisposable
{
    private readonly IDatacenterLink link;
    private readonly SiloCredential credential;
    private readonly OutboxOptions options;
    private readonly TimeProvider time;
    private readonly ReplicaMetrics metrics;
    private readonly ILogger logger;
    private readonly KeyValuePair<string, object?> tag;
    private readonly Channel<ReplicaFrame> waiting;
    private readonly int confirmEvery;
    private readonly SemaphoreSlim window;
    private readonly CancellationTokenSource stopping = new();
    private long waitingBytes;

    /// <param name="link">The connection to the datacenter.</param>
    /// <param name="credential">The credential of this silo.</param>
    /// <param name="options">The bounds.</param>
    /// <param name="scheduler">Runs the sending, beside the pumps and apart from the grains.</param>
    /// <param name="time">Timeouts.</param>
    /// <param name="metrics">Counts what is sent and dropped.</param>
    /// <param name="logger">Logs parcels that were not confirmed.</param>
    public DatacenterOutbox(
        IDatacenterLink link, SiloCredential credential, OutboxOptions options, TaskScheduler scheduler, TimeProvider time, ReplicaMetrics metrics, ILogger logger)
    {
        this.link = link;
        this.credential = credential;
        this.options = options;
        this.time = time;
        this.metrics = metrics;
        this.logger = logger;
        tag = new("datacenter", link.Datacenter.Value);
        confirmEvery = Math.Min(options.ConfirmEvery, options.MaxParcelsInFlight);
        window = new(options.MaxParcelsInFlight / confirmEvery);
        waiting = Channel.CreateBounded<ReplicaFrame>(new BoundedChannelOptions(options.MaxWaitingFrames) { SingleReader = true });
        Completion = Task.Factory.StartNew(RunAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap();
    }

    /// <summary>The connection to the datacenter.</summary>
    public IDatacenterLink Link => link;

    /// <summary>Ends after <see cref="Dispose"/>.</summary>
    public Task Completion { get; }

    /// <summary>Sends the frame with the next parcel, or drops it.</summary>
    public void Add(ReplicaFrame frame)
    {
        if (Interlocked.Add(ref waitingBytes, frame.Messages.Length) > options.MaxWaitingBytes || !waiting.Writer.TryWrite(frame))
        {
            Interlocked.Add(ref waitingBytes, -frame.Messages.Length);
            metrics.FramesDropped.Add(1, tag);
        }
    }

    /// <summary>Sends no more.</summary>
    public void Dispose()
    {
        waiting.Writer.TryComplete();
        stopping.Cancel();
    }

    private async Task RunAsync()
    {
        try
        {
            for (var parcels = 0L; await waiting.Reader.WaitToReadAsync(stopping.Token); parcels++)
            {
                // A group of parcels takes a place when its first one is sent, and frees it when its last one is confirmed.
                if (parcels % confirmEvery == 0)
                {
                    await window.WaitAsync(stopping.Token);
                }

                _ = SendAsync(TakeParcel(), isConfirmed: parcels % confirmEvery == confirmEvery - 1);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Disposed of.
        }
    }

    private RaftParcel TakeParcel()
    {
        var frames = ImmutableArray.CreateBuilder<ReplicaFrame>();
        for (var bytes = 0; bytes < options.MaxParcelBytes && waiting.Reader.TryRead(out var frame);)
        {
            bytes += frame.Messages.Length;
            Interlocked.Add(ref waitingBytes, -frame.Messages.Length);
            frames.Add(frame);
        }

        return new(frames.DrainToImmutable());
    }

    private async Task SendAsync(RaftParcel parcel, bool isConfirmed)
    {
        try
        {
            if (!link.TryGetGrain<IRaftReceiverGrain>(link.Datacenter.Value, out var receiver))
            {
                metrics.FramesDropped.Add(parcel.Frames.Length, tag);
            }
            else
            {
                metrics.ParcelsSent.Add(1, tag);
                metrics.FramesSent.Add(parcel.Frames.Length, tag);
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
            if (exception is TimeoutException)
            {
                link.NoteUnanswered();
            }
        }
        finally
        {
            if (isConfirmed)
            {
                window.Release();
            }
        }
    }

    [LoggerMessage(1020, LogLevel.Debug, "Raft messages for datacenter {Datacenter} may be lost: {Reason}")]
    private static partial void LogNotSent(ILogger logger, DatacenterId datacenter, string reason);
}
