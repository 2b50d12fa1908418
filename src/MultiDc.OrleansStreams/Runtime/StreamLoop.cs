using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Runs one activation of a stream: it writes the commits that <see cref="StreamState"/> plans, one at a time, and starts deliveries and
/// deletions. All of its work runs on the grain's scheduler. After any failed write it stops, and the next activation reads the store.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "RunAsync disposes the signal when it ends.")]
internal sealed class StreamLoop(StreamName name, StreamStore store, IStreamHost host, ProviderContext provider)
{
    private const int RequestOverheadBytes = 256;

    private readonly long beganAt = provider.Time.GetTimestamp();
    private readonly Queue<Waiter> waiting = new();
    private readonly List<Waiter> taken = [];
    private readonly Signal signal = new(provider.Time);
    private StreamState? state;
    private OutboxIntake? intake;
    private ReplayReader? replays;
    private StreamReply? refusal;
    private TimeSpan claimCheckedAt;
    private bool hasLostClaim;
    private bool isStopping;
    private bool isDeleting;

    public StreamName Name => name;

    public StreamStore Store => store;

    public ProviderContext Provider => provider;

    public StreamState State => state ?? throw new InvalidOperationException("The stream is not loaded yet.");

    public ReplayReader Replays => replays ??= new(this);

    public TimeSpan Elapsed => provider.Time.GetElapsedTime(beganAt);

    public bool IsRunning => refusal is null && !isStopping && host.IsOwner;

    /// <summary>True if the stream may have work left, so that it must be activated again after this activation has ended.</summary>
    public bool NeedsSuccessor { get; private set; }

    private Moment Now => provider.NowAfter(Elapsed);

    private OutboxIntake Intake => intake ??= new(this);

    public Task<StreamReply> HandleAsync(StreamRequest request) =>
        request is StreamRequest.Collect collect ? Intake.CollectAsync(collect) : CommitAsync(request);

    public void Wake() => signal.Set();

    /// <summary>Makes <see cref="RunAsync"/> save the cursors and return.</summary>
    public void Stop()
    {
        isStopping = true;
        state?.SaveCursorsNow();
        signal.Set();
    }

    public async Task RunAsync()
    {
        var reason = "the stream is being deactivated";
        provider.CountActiveStreams(1);
        try
        {
            var stored = await store.LoadAsync();
            state = new(stored.Head, stored.Subscriptions, (long)store.Claim, host, provider.Options);
            NeedsSuccessor = true;
            await ServeAsync();
        }
        catch (Exception exception)
        {
            reason = exception.Message;
            var level = StreamLog.LevelOf(exception);
            provider.Logger.StreamFailed(level, name, reason);
        }

        refusal = new(ReplyStatus.Unavailable, reason);
        taken.AddRange(waiting);
        waiting.Clear();
        AnswerTaken(refusal);
        signal.Dispose();
        replays?.Close();
        provider.Lags.TryRemove(this, out _);
        provider.CountActiveStreams(-1);
        host.Deactivate(reason);
    }

    public void LogFailure(string task, Exception exception)
    {
        var level = IsRunning ? StreamLog.LevelOf(exception) : LogLevel.Debug;
        provider.Logger.TaskFailed(level, name, task, exception.Message);
    }

    private Task<StreamReply> CommitAsync(StreamRequest request)
    {
        var bytes = RequestOverheadBytes + request switch
        {
            StreamRequest.Publish publish => StreamEvent.SizeOf(publish.Events),
            StreamRequest.AppendOutbox outbox => StreamEvent.SizeOf(outbox.Events),
            _ => 0,
        };
        if (refusal is not null || !provider.Incoming.TryTake(bytes))
        {
            return Task.FromResult(refusal ?? new(ReplyStatus.Full, provider.Incoming.Refusal));
        }

        var waiter = new Waiter(request, bytes);
        waiting.Enqueue(waiter);
        signal.Set();
        return waiter.Task;
    }

    private async Task ServeAsync()
    {
        while (host.IsOwner && !hasLostClaim)
        {
            State.IsSiloCrowded = provider.IsCrowded;
            var commit = State.Begin(Now);
            while (waiting.TryPeek(out var next) && commit.HasRoomFor(next.Request))
            {
                next.Reply = State.Decide(commit, next.Request);
                taken.Add(waiting.Dequeue());
            }

            var isIdle = State.Finish(commit, isOwnerBusy: isDeleting || intake is { IsBusy: true });
            if (commit.HasWrites)
            {
                await WriteAsync(commit);
            }

            AnswerTaken(failure: null);
            if (!commit.HasWrites && (isIdle || isStopping))
            {
                NeedsSuccessor = !isIdle && State.Subscriptions.All.Any(one => one.HasWork(State.Head));
                return;
            }

            if (!isIdle && !isStopping)
            {
                StartWork();
            }

            if (!commit.HasWrites && waiting.Count == 0)
            {
                await signal.WaitAsync(State.NextPause(Elapsed));
            }
        }
    }

    private async Task WriteAsync(Commit commit)
    {
        try
        {
            var revision = await store.WriteAsync(commit)
                ?? throw new MultiDcRejectedException(RejectionReason.Unavailable, "the stream has another owner");
            State.Confirm(commit, revision, Elapsed);
            claimCheckedAt = Elapsed;
            provider.Metrics.Published.Add(commit.Events.Count, provider.Tag);
        }
        catch (Exception exception)
        {
            var failure = exception is MultiDcRejectedException rejected
                ? new StreamReply(ReplyStatus.Unavailable, rejected.Message) { IsPermanent = !rejected.IsTransient }
                : new StreamReply(ReplyStatus.Unknown, exception.Message);
            AnswerTaken(failure);
            throw;
        }
    }

    private void StartWork()
    {
        var now = Now;
        foreach (var subscription in State.Subscriptions.All)
        {
            if (!subscription.IsDelivering && subscription.CanDeliver(State.Head, now.Elapsed))
            {
                new DeliveryLoop(this, subscription, host).RunAsync().Ignore();
            }
        }

        if (!isDeleting && State.TryBeginDeletion(now))
        {
            DeleteAsync().Ignore();
        }

        if (State.Receipts.Outboxes.Count > 0)
        {
            Intake.FinishInterrupted();
        }

        if (State.FindLag() is { } lag)
        {
            provider.Lags[this] = lag;
            if (now.Elapsed - claimCheckedAt >= provider.Options.ClaimCheckPeriod)
            {
                CheckClaimAsync().Ignore();
            }
        }
        else
        {
            provider.Lags.TryRemove(this, out _);
        }
    }

    // Commands such as 'multidc streams park' revoke the claim. A stream that is stuck has no write that would notice it.
    private async Task CheckClaimAsync()
    {
        claimCheckedAt = Elapsed;
        try
        {
            hasLostClaim |= !await store.HasClaimAsync();
            signal.Set();
        }
        catch (Exception exception)
        {
            LogFailure("check its claim", exception);
        }
    }

    private void ReportLoss(Position deletedBefore)
    {
        var deleted = State.Head.Deleted;
        var behind = State.Subscriptions.All
            .Where(one => one is { Record.IsAbsent: true, Subscriber.IsClient: false } && one.Record.Cursor < deleted).ToList();
        if (deleted > deletedBefore && behind is [var first, ..])
        {
            provider.Logger.DeletedForAbsent(name, deleted, behind.Count, first.Subscriber.Consumer);
        }
    }

    private async Task DeleteAsync()
    {
        isDeleting = true;
        var deletedBefore = State.Head.Deleted;
        try
        {
            var end = State.Head.Last;
            while (State.Head.Deleted < end && await store.ListOldestAsync(State.Head) is [_, ..] oldest)
            {
                foreach (var records in oldest.Chunk(StreamLimits.RecordsPerDeletion))
                {
                    await CommitAsync(new StreamRequest.Delete(records));
                    if (State.Head.Deleted != records[^1].Last)
                    {
                        return;
                    }
                }
            }
        }
        catch (Exception exception)
        {
            LogFailure("delete old events", exception);
        }
        finally
        {
            ReportLoss(deletedBefore);
            isDeleting = false;
            signal.Set();
        }
    }

    private void AnswerTaken(StreamReply? failure)
    {
        foreach (var waiter in taken)
        {
            provider.Incoming.Release(waiter.Bytes);
            waiter.SetResult(failure ?? waiter.Reply);
        }

        taken.Clear();
    }

    private sealed class Waiter(StreamRequest request, long bytes)
        : TaskCompletionSource<StreamReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StreamRequest Request => request;

        public long Bytes => bytes;

        public StreamReply Reply { get; set; } = StreamReply.Done;
    }
}
