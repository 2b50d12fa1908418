using System.Threading.Channels;
using MultiDc.Routing;
using MultiDc.Routing.Bulk;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Sends the Raft messages of one lane. Most go straight to its <see cref="DatacenterOutbox"/>. Bulk appends wait in
/// <see cref="AppendQueues"/>, and leave as a <see cref="BulkWindow"/> allows. They use a second connection while there is one.
/// </summary>
internal sealed partial class LaneSender : IDisposable
{
    private readonly DatacenterOutbox light;
    private readonly string receiverKey;
    private readonly OutboxSurroundings surroundings;
    private readonly Func<IDatacenterLink>? open;
    private readonly BulkClock clock;
    private readonly KeyValuePair<string, object?> tag;
    private readonly Channel<bool> changes = Channel.CreateBounded<bool>(1);
    private readonly Lock gate = new();
    private readonly AppendQueues queues;
    private readonly BulkWindow window = new();
    private volatile IDatacenterLink? bulk;
    private IDatacenterLink current;
    private long requestedTicket;
    private long confirmations;
    private volatile bool hasBegun;
    private volatile Func<Fitness> readFitness = static () => Fitness.Healthy;

    /// <param name="link">The light connection.</param>
    /// <param name="receiverKey">The key of the <see cref="IRaftReceiverGrain"/>.</param>
    /// <param name="budget">The memory of the datacenter's outboxes.</param>
    /// <param name="surroundings">The silo.</param>
    /// <param name="open">Opens the second connection. Null if there can be none.</param>
    public LaneSender(
        IDatacenterLink link, string receiverKey, OutboxBudget budget, OutboxSurroundings surroundings, Func<IDatacenterLink>? open)
    {
        this.receiverKey = receiverKey;
        this.surroundings = surroundings;
        this.open = open;
        current = link;
        clock = new(surroundings.Time);
        tag = new("datacenter", link.Datacenter.Value);
        queues = new(budget, Random.Shared.NextInt64());
        light = new(link, receiverKey, budget, surroundings) { Settled = SettleLight };
    }

    /// <summary>The light connection.</summary>
    public IDatacenterLink Link => light.Link;

    /// <summary>Sends those of the messages that are for one replica, or drops them.</summary>
    public void Send(ReplicaSender sender, ReplicaId to, IReadOnlyList<RaftMessage> messages)
    {
        var bytes = Link.Datacenter == sender.Address.Datacenter ? 0 : AppendBytesOf(to, messages);
        if (bytes == 0)
        {
            light.Add(sender.Frame(to, messages));
        }
        else if (IsBulk(sender.Address.Shard.Keyspace, bytes))
        {
            SendApart(sender, to, messages);
        }
        else
        {
            AddLight(sender.Frame(to, messages), bytes);
        }
    }

    /// <inheritdoc cref="IRaftTransport.HasQueued"/>
    public bool HasQueued(ReplicaAddress to)
    {
        if (!hasBegun)
        {
            return false;
        }

        lock (gate)
        {
            return queues.HasQueued(to, clock.Now);
        }
    }

    public void Dispose()
    {
        changes.Writer.TryComplete();
        light.Dispose();
    }

    // An empty append counts too, because it must stay in order with the others.
    private static long AppendBytesOf(ReplicaId to, IReadOnlyList<RaftMessage> messages)
    {
        var bytes = 0L;
        for (var i = 0; i < messages.Count; i++)
        {
            if (messages[i] is AppendRequest append && append.To == to)
            {
                bytes += OutboxOptions.FrameOverheadBytes + FrameMessages.EntryBytesOf(append);
            }
        }

        return bytes;
    }

    private bool IsBulk(string keyspace, long bytes)
    {
        var limit = BulkLimits.LightBytes(Link.Distance ?? TimeSpan.Zero);
        lock (gate)
        {
            return queues.IsBulk(keyspace, bytes, limit, clock.Now);
        }
    }

    private void AddLight(ReplicaFrame frame, long bytes)
    {
        lock (gate)
        {
            if (light.Add(frame, queues.LastTicket + 1))
            {
                queues.AddLight(frame.Shard.Keyspace, bytes);
            }

            // Another shard may have made the keyspace bulk while this frame was encoded.
            if (hasBegun && queues.IsBulk(frame.Shard.Keyspace, 0, long.MaxValue, clock.Now))
            {
                RequestConfirmation();
            }
        }
    }

    private void SendApart(ReplicaSender sender, ReplicaId to, IReadOnlyList<RaftMessage> messages)
    {
        readFitness = sender.ReadFitness;
        List<RaftMessage>? others = null;
        foreach (var message in messages.Where(message => message.To == to))
        {
            if (message is AppendRequest append)
            {
                AddBulk(append, sender.Frame(to, [append]));
            }
            else
            {
                (others ??= []).Add(message);
            }
        }

        if (others is not null)
        {
            light.Add(sender.Frame(to, others));
        }
    }

    private void AddBulk(AppendRequest append, ReplicaFrame frame)
    {
        lock (gate)
        {
            if (!queues.TryAddBulk(frame.ReceiverIn(Link.Datacenter), append, frame))
            {
                surroundings.Metrics.FramesDropped.Add(1, tag);
            }

            if (queues.AwaitsLight(frame.Shard.Keyspace))
            {
                RequestConfirmation();
            }

            if (!hasBegun)
            {
                hasBegun = true;
                _ = Background.Begin(() => Task.Factory.StartNew(
                    RunAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach, surroundings.Scheduler));
            }
        }

        changes.Writer.TryWrite(true);
    }

    private void RequestConfirmation()
    {
        if (requestedTicket < queues.LastTicket)
        {
            requestedTicket = queues.LastTicket;
            light.RequestConfirmation();
        }
    }

    private void SettleLight(long ticket)
    {
        lock (gate)
        {
            queues.SettleLight(ticket);
        }

        changes.Writer.TryWrite(true);
    }

    private async Task RunAsync()
    {
        if (open is not null)
        {
            // This fails only if the link has ended.
            Task.Factory.StartNew(() => bulk = open(), CancellationToken.None, TaskCreationOptions.None, surroundings.OpeningScheduler)
                .Ignore();
        }

        await foreach (var changed in changes.Reader.ReadAllAsync())
        {
            while (TakeParcel() is { } parcel)
            {
                _ = SendAsync(parcel);
            }
        }
    }

    private BulkParcel? TakeParcel()
    {
        lock (gate)
        {
            // The connection changes only when nothing is on its way, so that no parcel overtakes another.
            var best = bulk is { IsUp: true } own ? own : Link;
            current = window.UnconfirmedBytes == 0 ? best : current;
            var now = clock.Now;
            if (current != best || !window.HasRoom(now))
            {
                return null;
            }

            var pieceBytes = window.PieceBytes(now);
            var frames = new List<AppendQueues.Taken>();
            var bytes = 0L;
            while (bytes < pieceBytes && queues.TryTake(pieceBytes, out var taken))
            {
                frames.Add(taken);
                bytes += OutboxBudget.BytesOf(taken.Frame);
            }

            return frames.Count == 0 ? null : new(current, frames, window.Send(bytes, now));
        }
    }

    private async Task SendAsync(BulkParcel parcel)
    {
        try
        {
            // The silo's fitness may have changed while the frames waited.
            var fitness = readFitness();
            var lost = parcel.Link.Lost;
            var delivery = DeliverAsync(parcel.Link, new([.. parcel.Frames.Select(taken => taken.Frame with { Fitness = fitness })]));
            delivery.Ignore();
            await WaitWhileProgressingAsync(delivery.WaitAsync(lost), parcel.Link).ConfigureAwait(false);
            Settle(parcel, null);
        }
        catch (Exception exception)
        {
            LogNotConfirmed(surroundings.Logger, Link.Datacenter, exception.Message);
            if (parcel.Link == bulk && exception is not OperationCanceledException)
            {
                parcel.Link.NoteUnanswered();
            }

            Settle(parcel, exception);
        }
    }

    private async Task DeliverAsync(IDatacenterLink link, RaftParcel parcel)
    {
        var metrics = surroundings.Metrics;
        if (!link.TryGetGrain<IRaftReceiverGrain>(receiverKey, out var receiver))
        {
            metrics.FramesDropped.Add(parcel.Frames.Length, tag);
            throw new IOException("the datacenter is not connected");
        }

        var bytes = parcel.Frames.Sum(static frame => frame.Messages.Length);
        metrics.ParcelsSent.Add(1, tag);
        metrics.FramesSent.Add(parcel.Frames.Length, tag);
        metrics.BytesSent.Add(bytes, tag);
        metrics.BulkBytesSent.Add(bytes, tag);
        await receiver.ReceiveAsync(parcel, surroundings.Credential).ConfigureAwait(false);

        // In a stretched cluster, the receiver runs on this silo and only forwards the frames. An empty probe follows them.
        if (link is SameClusterLink
            && link.TryGetGrain<IReplicaPeerGrain>(parcel.Frames[^1].ReceiverIn(link.Datacenter).ToString(), out var peer))
        {
            await peer.ProbeAsync([], surroundings.Credential).ConfigureAwait(false);
        }
    }

    private async Task WaitWhileProgressingAsync(Task delivery, IDatacenterLink link)
    {
        long before;
        do
        {
            before = Volatile.Read(ref confirmations);
            await delivery.WaitAsync(surroundings.Options.ParcelTimeout, surroundings.Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!delivery.IsCompleted && (Volatile.Read(ref confirmations) != before || (link == bulk && link.IsUp)));
        await delivery.WaitAsync(TimeSpan.Zero).ConfigureAwait(false);
    }

    private void Settle(BulkParcel parcel, Exception? failure)
    {
        lock (gate)
        {
            var now = clock.Now;
            if (failure is null)
            {
                confirmations++;
                window.Confirm(parcel.Piece, now);
            }
            else
            {
                window.Abandon(parcel.Piece);
            }

            // A parcel that has timed out may still arrive.
            parcel.Frames.ForEach(taken => queues.Settle(taken, isLost: failure is not (null or TimeoutException), now));
        }

        changes.Writer.TryWrite(true);
    }

    private sealed record BulkParcel(IDatacenterLink Link, List<AppendQueues.Taken> Frames, SentPiece Piece);

    [LoggerMessage(1450, LogLevel.Debug, "Bulk appends for datacenter {Datacenter} may be lost: {Reason}")]
    private static partial void LogNotConfirmed(ILogger logger, DatacenterId datacenter, string reason);
}
