namespace MultiDc.OrleansStreams.Core;

/// <summary>What a stream needs to know about the application's deployment.</summary>
internal interface IDeployment
{
    IReadOnlyList<Subscriber> ImplicitSubscribers { get; }

    /// <summary>A class that may subscribe implicitly, but whose predicate or id mapper does not work in this silo. Usually null.</summary>
    string? UndecidedClass { get; }

    bool IsClusterRunning(string cluster);

    /// <summary>False if only the record of its class says that it subscribes.</summary>
    bool IsInOwnCluster(Subscriber implicitSubscriber);

    /// <summary>The running clusters that have the subscriber's grain class, the best first.</summary>
    IReadOnlyList<string> ClustersOf(Subscriber subscriber);
}

/// <summary>How far a stream's slowest subscriber is behind, and how many of its subscriptions are blocked.</summary>
internal sealed record StreamLag(long Events, long? WaitingSince, int Blocked);

/// <summary>
/// Everything that one activation of a stream decides. It does no I/O and reads no clock. Its owner plans one commit at a time with
/// <see cref="Begin"/>, <see cref="Decide"/> and <see cref="Finish"/>, writes it, and calls <see cref="Confirm"/>. Planning already
/// changes this object, so it must be discarded if a write fails.
/// </summary>
/// <param name="head">The stored head.</param>
/// <param name="stored">The stored subscriptions.</param>
/// <param name="revision">The revision of the activation's claim.</param>
/// <param name="deployment">Knows the implicit subscribers and the clusters.</param>
/// <param name="options">The provider's options.</param>
internal sealed class StreamState(
    StreamHead head, IEnumerable<SubscriptionRecord> stored, long revision, IDeployment deployment, MultiDcStreamOptions options)
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortIdleTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestDeletionPause = TimeSpan.FromMinutes(1);

    // A stream that was only woken to delete events leaves memory soon.
    private TimeSpan idleAt = ShortIdleTimeout;
    private TimeSpan? saveAt;
    private TimeSpan deleteAt;
    private bool hasDeliveredSinceDeletion;
    private long bytesBeforeHold = head.Bytes;

    /// <summary>The committed head. Subscribers see nothing beyond it.</summary>
    public StreamHead Head { get; private set; } = head;

    public SubscriptionTable Subscriptions { get; } = new(stored, options);

    public Receipts Receipts { get; } = new(head);

    public Tail Tail { get; } = new();

    /// <summary>True while the silo has no memory to spare for idle streams.</summary>
    public bool IsSiloCrowded { get; set; }

    // A class that may subscribe is like an absent subscriber. It starts with the oldest event once a silo can decide that.
    private bool HoldsAllEvents =>
        options is { WaitForAbsentSubscribers: true, ExpiresUndeliveredEvents: false } && deployment.UndecidedClass is not null;

    /// <summary>Revisions never repeat, even after a restore or when the head has expired, so these numbers do not either.</summary>
    public Commit Begin(Moment now)
    {
        var commit = new Commit(Head, Math.Max(revision, Head.Last.Number + 1), now);
        if (!Head.IsEmpty)
        {
            Subscriptions.AddImplicit(commit, FindImplicit(commit.Head));
        }

        if (!HoldsAllEvents)
        {
            bytesBeforeHold = Head.Bytes;
        }

        Subscriptions.Relocate(commit, deployment);
        Subscriptions.RemoveAll(commit, one => one.Subscriber.IsClient && now.Elapsed - one.HeardAt >= options.ClientTimeout);

        if (now.Elapsed >= saveAt && !Subscriptions.IsSaving)
        {
            saveAt = null;
            Subscriptions.BeginSaving();
        }

        return commit;
    }

    /// <summary>Adds a request to the commit. The reply is valid only when the commit has succeeded.</summary>
    public StreamReply Decide(Commit commit, StreamRequest request)
    {
        if (request is not (StreamRequest.Wake or StreamRequest.Delete))
        {
            var mustLeaveSoon = IsSiloCrowded && options.IdleTimeout > ShortIdleTimeout;
            idleAt = commit.Now.Elapsed + (mustLeaveSoon ? ShortIdleTimeout : options.IdleTimeout);
        }

        return request switch
        {
            StreamRequest.Publish publish => Publish(commit, publish),
            StreamRequest.AppendOutbox outbox => AppendOutbox(commit, outbox),
            StreamRequest.Subscribe subscribe => Subscriptions.Subscribe(commit, subscribe),
            StreamRequest.Resume resume => Subscriptions.Resume(commit, resume, deployment.IsClusterRunning),
            StreamRequest.Unsubscribe unsubscribe => Unsubscribe(commit, unsubscribe.Subscription),
            StreamRequest.ListSubscribers list => ListSubscribers(list.Consumer),
            StreamRequest.Park park => Subscriptions.Park(commit, park),
            StreamRequest.Delete delete => Delete(commit, delete.Oldest),
            StreamRequest.Wake wake => Wake(wake),
            _ => throw new ArgumentException($"{request.GetType().Name} is not part of a commit.", nameof(request)),
        };
    }

    /// <summary>Completes the commit. Returns true if it prepares the stream's deactivation.</summary>
    /// <param name="commit">The commit.</param>
    /// <param name="isOwnerBusy">True while the owner deletes events or reads an outbox.</param>
    public bool Finish(Commit commit, bool isOwnerBusy)
    {
        var now = commit.Now;
        if (commit.Events.Count > 0)
        {
            Subscriptions.AddImplicit(commit, FindImplicit(commit.Head));
        }

        Subscriptions.ContinueSaving(commit);
        var isIdle = !commit.HasWrites && !isOwnerBusy && IsQuiet(now.Elapsed) && !IsDeletionDue(now);
        if (isIdle)
        {
            Subscriptions.RemoveAll(commit, one => Head.IsEmpty && one.Subscriber.IsImplicit && !one.HasWork(Head));
            commit.HeadLifetime = Head.IsEmpty && Subscriptions.All.Count == 0 ? options.EmptyStreamRetention : null;
        }

        if (isIdle || commit.HasWrites)
        {
            commit.Seal();
            var due = isIdle ? NextDue(now) : DueMinutes.Now;
            commit.Head = Receipts.WriteTo(commit.Head, now.Elapsed) with { Due = due };
        }

        Tail.Trim(Subscriptions.All.Min(static one => (Position?)one.Record.Cursor) ?? Head.Last, now.Elapsed);
        return isIdle;
    }

    public void Confirm(Commit commit, long writtenRevision, TimeSpan now)
    {
        revision = writtenRevision;
        Head = commit.Head;
        Subscriptions.Confirm(commit);
        if (commit.Record is { } record)
        {
            Tail.Add(record, now);
        }
    }

    /// <inheritdoc cref="Subscription.Acknowledge"/>
    public StreamRequest.Park? Acknowledge(Subscription subscription, Batch batch, DeliveryReply reply, TimeSpan now)
    {
        var before = subscription.Record;
        var park = subscription.Acknowledge(Head, batch, reply, now);
        hasDeliveredSinceDeletion = true;
        if (subscription.Record != before)
        {
            saveAt ??= now + Tick;
        }

        return park;
    }

    /// <inheritdoc cref="Subscription.NoteProgress"/>
    public void NoteProgress(Subscription subscription, Batch batch, Position handled, TimeSpan now)
    {
        subscription.HeardAt = now;
        subscription.NoteProgress(Head, batch, handled);
        if (subscription.IsUnsaved)
        {
            saveAt ??= now;
        }
    }

    /// <summary>Makes the next commits save all cursors, before a planned deactivation.</summary>
    public void SaveCursorsNow() => saveAt = TimeSpan.Zero;

    /// <summary>True if the owner should now look for records to delete.</summary>
    public bool TryBeginDeletion(Moment now)
    {
        if (!IsDeletionDue(now))
        {
            return false;
        }

        hasDeliveredSinceDeletion = false;
        deleteAt = now.Elapsed + TimeSpan.FromTicks(Math.Clamp(options.Retention.Ticks / 4, Tick.Ticks, LongestDeletionPause.Ticks));
        return true;
    }

    /// <summary>How long the owner can sleep if no request arrives.</summary>
    public TimeSpan NextPause(TimeSpan now)
    {
        var next = now < idleAt ? Earlier(idleAt, now + LongestDeletionPause) : now + (5 * Tick);
        if (!Tail.IsEmpty || Receipts.Outboxes.Count > 0)
        {
            next = Earlier(next, now + Tick);
        }

        foreach (var one in Subscriptions.All.Where(one => one.HasWork(Head)))
        {
            next = Earlier(next, one.IsDelivering ? now + Tick : one.RetryAt);
        }

        return Earlier(next, saveAt ?? next) - now;

        static TimeSpan Earlier(TimeSpan left, TimeSpan right) => left < right ? left : right;
    }

    /// <summary>Null if all subscribers have all events.</summary>
    public StreamLag? FindLag()
    {
        var slowest = Subscriptions.All.Where(one => one.Record.Cursor < Head.Last).MinBy(static one => one.Record.Cursor);
        if (slowest is null)
        {
            return null;
        }

        var events = Head.Events - Math.Max(slowest.Record.Events, Head.DeletedEvents);
        return new(events, slowest.WaitingSince, Subscriptions.All.Count(static one => one.IsBlocked));
    }

    private long? NextDue(Moment now) =>
        !Head.IsEmpty && HoldsAllEvents ? DueMinutes.AbsentSubscriber : RetentionRules.NextDue(Head, Subscriptions.All, now, options);

    // A stream with clients stays active, because only an active stream notices when their subscriptions expire.
    private bool IsQuiet(TimeSpan now) => now >= idleAt && saveAt is null && Receipts.Outboxes.Count == 0
        && Subscriptions.All.All(one => !one.Subscriber.IsClient && (one.IsStillAbsent || !one.HasWork(Head)));

    private bool IsDeletionDue(Moment now) => !Head.IsEmpty && RetentionRules.HasExpired(Head.OldestAt, now, options) && !HoldsAllEvents
        && (now.Elapsed >= deleteAt || (hasDeliveredSinceDeletion && IsQuiet(now.Elapsed)));

    private StreamReply Publish(Commit commit, StreamRequest.Publish request)
    {
        if (Receipts.Covers(request))
        {
            return StreamReply.Done;
        }

        if (FindRefusal(request.Events, commit.Now.Elapsed) is { } refusal)
        {
            return refusal;
        }

        if (!Receipts.TryAdd(request, commit.Now.Elapsed))
        {
            return new(ReplyStatus.Full, $"{StreamLimits.Producers} other processes have published to it recently");
        }

        commit.Append(request.Events);
        return StreamReply.Done;
    }

    private StreamReply AppendOutbox(Commit commit, StreamRequest.AppendOutbox request)
    {
        if (FindRefusal(request.Events, commit.Now.Elapsed) is { } refusal)
        {
            return refusal;
        }

        Receipts.Add(request.Receipt);
        commit.Append(request.Events);
        return StreamReply.Done;
    }

    private StreamReply? FindRefusal(StreamEvent[] events, TimeSpan now)
    {
        if (DescribeFullBacklog(now) is { } detail)
        {
            return new(ReplyStatus.Full, detail) { IsBacklogged = true };
        }

        return StreamLimits.CheckPublication(StreamEvent.SizeOf(events));
    }

    private string? DescribeFullBacklog(TimeSpan now)
    {
        if (RetentionRules.FillsAbsentBacklog(Head.Bytes - bytesBeforeHold, options))
        {
            return $"it keeps all events for the class '{deployment.UndecidedClass}', whose implicit subscription its silo cannot "
                + "evaluate. Deploy its predicate or id mapper to all silos, or run 'multidc streams unsubscribe' with --class";
        }

        if (Subscriptions.All.FirstOrDefault(one => RetentionRules.BlocksProducers(one, Head, now, options)) is not { } slow)
        {
            return null;
        }

        var behind = $"{slow.Subscriber.Consumer} is {slow.BacklogOf(Head)} bytes behind";
        if (slow.Record.IsAbsent)
        {
            return $"its absent subscriber {behind}. Start it, or run 'multidc streams unsubscribe' with "
                + $"'--subscription {slow.Subscriber.Id}'";
        }

        return $"its subscriber {behind}, and MaxBacklogBytes is {options.MaxBacklogBytes}";
    }

    private IReadOnlyList<Subscriber> FindImplicit(StreamHead current)
    {
        if (current.Unsubscribed is not { } removed)
        {
            return deployment.ImplicitSubscribers;
        }

        return [.. deployment.ImplicitSubscribers.Where(one => !removed.Contains(one.Id) || deployment.IsInOwnCluster(one))];
    }

    // An implicit subscription can be removed only when its class has left the cluster. Otherwise it would get all events again.
    private StreamReply Unsubscribe(Commit commit, Guid id)
    {
        if (FindImplicit(commit.Head).FirstOrDefault(one => one.Id == id) is { } known)
        {
            if (deployment.IsInOwnCluster(known))
            {
                return StreamReply.Done;
            }

            commit.Head = commit.Head with { Unsubscribed = [.. commit.Head.Unsubscribed ?? [], id] };
        }

        Subscriptions.Remove(commit, id);
        return StreamReply.Done;
    }

    private StreamReply ListSubscribers(string? consumer)
    {
        var all = Subscriptions.All.Select(static one => one.Subscriber).Union(FindImplicit(Head));
        return StreamReply.Done with { Subscribers = [.. all.Where(one => consumer is null || one.Consumer == consumer)] };
    }

    private StreamReply Delete(Commit commit, RecordKey[] oldest)
    {
        foreach (var record in oldest)
        {
            if (HoldsAllEvents || !RetentionRules.CanDelete(record, commit, Subscriptions.All, options))
            {
                commit.Head = commit.Head with { OldestAt = record.At };
                break;
            }

            commit.Delete(record);
        }

        return StreamReply.Done;
    }

    private StreamReply Wake(StreamRequest.Wake request)
    {
        foreach (var subscription in Subscriptions.All.Where(one => request.HaveSilosChanged && one.Record.IsAbsent))
        {
            subscription.RetryNow();
        }

        return StreamReply.Done;
    }
}
