namespace MultiDc.OrleansStreams.Core;

/// <summary>The subscriptions of a stream. Each method changes them in memory, and adds the same change to a commit.</summary>
internal sealed class SubscriptionTable(IEnumerable<SubscriptionRecord> stored, MultiDcStreamOptions options)
{
    private static readonly StreamReply NotFound = new(ReplyStatus.NotFound, "the subscription does not exist") { IsPermanent = true };

    private readonly Dictionary<Guid, Subscription> all =
        stored.ToDictionary(static one => one.Subscriber.Id, one => new Subscription(one, options) { Saved = one });

    private Queue<Subscription>? saving;

    public bool IsSaving => saving is { Count: > 0 };

    public IReadOnlyCollection<Subscription> All => all.Values;

    public Subscription? Find(Guid id) => all.GetValueOrDefault(id);

    /// <summary>They start with the oldest event, so a new class also gets those from before its first silo started.</summary>
    public void AddImplicit(Commit commit, IReadOnlyList<Subscriber> subscribers)
    {
        foreach (var subscriber in subscribers)
        {
            if (!all.ContainsKey(subscriber.Id) && commit.HasRoomForSubscription)
            {
                Add(commit, subscriber, commit.Head.Deleted);
            }
        }
    }

    public StreamReply Subscribe(Commit commit, StreamRequest.Subscribe request)
    {
        if (Find(request.Subscriber.Id) is { } existing)
        {
            existing.HeardAt = commit.Now.Elapsed;

            // A restore has brought an older epoch back, whose deliveries the client would refuse.
            if (request.Epoch > existing.Record.Epoch)
            {
                existing.Record = existing.Record with { Epoch = Math.Max(commit.Number, request.Epoch + 1) };
                commit.Save(existing.Record);
                existing.RetryNow();
            }

            return Describe(existing);
        }

        if (all.Count >= StreamLimits.Subscriptions)
        {
            return StreamReply.OverLimit($"it already has the maximum of {StreamLimits.Subscriptions} subscriptions");
        }

        if (request.Subscriber.Length > StreamLimits.SubscriptionLength)
        {
            return StreamReply.OverLimit($"the consumer's id and the filter data have {request.Subscriber.Length} characters; "
                + $"at most {StreamLimits.SubscriptionLength} are allowed");
        }

        return Describe(Add(commit, request.Subscriber, request.After ?? CursorBefore(request.From, commit.Head) ?? commit.Head.Last));
    }

    public StreamReply Resume(Commit commit, StreamRequest.Resume request, Func<string, bool> isClusterRunning)
    {
        if (request.Subscriber.IsImplicit)
        {
            AddImplicit(commit, [request.Subscriber]);
        }

        if (Find(request.Subscriber.Id) is not { } subscription || subscription.Subscriber.Consumer != request.Subscriber.Consumer)
        {
            return NotFound;
        }

        // Clusters share state, so the same grain in a surviving cluster can take over with the stored handle.
        var next = subscription.Record;
        if (next.Subscriber.Cluster != request.Subscriber.Cluster)
        {
            next = ClusterChoice.FailOver(next with { Standby = request.Subscriber.Cluster }, isClusterRunning);
        }

        if (next.Rewind != request.RequestId && CursorBefore(request.From, commit.Head) is { } cursor)
        {
            // As in Orleans, the token of an implicit subscription names the last event that it has handled.
            if (next.Subscriber.IsImplicit && request.From is { } handled)
            {
                cursor = Position.Max(cursor, handled);
            }

            next = next with { Cursor = cursor, Epoch = Math.Max(commit.Number, next.Epoch + 1), Rewind = request.RequestId };
        }

        if (next != subscription.Record)
        {
            subscription.Record = next;
            commit.Save(next);
        }

        subscription.RetryNow();
        return Describe(subscription);
    }

    /// <summary>Moves explicit subscriptions out of lost clusters, and back into those that have returned.</summary>
    public void Relocate(Commit commit, IDeployment deployment)
    {
        ILookup<string, Subscription>? byConsumer = null;
        foreach (var subscription in all.Values)
        {
            if (!ClusterChoice.MayMove(subscription.Record, deployment))
            {
                continue;
            }

            byConsumer ??= all.Values.ToLookup(static one => one.Subscriber.Consumer);
            Subscription[] own = [.. byConsumer[subscription.Subscriber.Consumer]];
            var moves = ClusterChoice.Plan(subscription.Record, Array.ConvertAll(own, static one => one.Record), deployment);
            foreach (var next in moves.Where(_ => commit.HasRoomForSubscription))
            {
                var moved = all[next.Subscriber.Id];
                moved.Record = next;
                moved.RetryNow();
                commit.Save(next);
            }
        }
    }

    public StreamReply Park(Commit commit, StreamRequest.Park request)
    {
        if (Find(request.Subscription) is not { } subscription || subscription.Record.Epoch != request.Epoch)
        {
            return NotFound;
        }

        var subscriber = subscription.Subscriber;
        var header = new ParkedHeader(
            commit.Head.Stream, subscriber.Id, StreamLimits.Shorten(subscriber.Consumer), subscriber.IsImplicit, request.Poison.Position,
            commit.Now.UnixMilliseconds, StreamLimits.Shorten(request.Error))
        {
            Content = request.Content is null ? null : StreamLimits.Shorten(request.Content),
        };
        subscription.Park(commit.Head, request.Poison);
        commit.Save(subscription.Record);
        commit.Park(new(header, request.Poison.Event));
        return StreamReply.Done;
    }

    public void Remove(Commit commit, Guid id)
    {
        if (all.Remove(id, out var removed))
        {
            removed.IsRemoved = true;
            commit.Subscriptions[id] = null;
        }
    }

    /// <summary>Removes as many as the commit has room for.</summary>
    public void RemoveAll(Commit commit, Func<Subscription, bool> isChosen)
    {
        foreach (var (id, subscription) in all)
        {
            if (isChosen(subscription) && commit.HasRoomForSubscription)
            {
                Remove(commit, id);
            }
        }
    }

    /// <summary>Chooses the cursors that the next commits save.</summary>
    public void BeginSaving() => saving = new(all.Values.Where(static one => one.IsUnsaved));

    public void ContinueSaving(Commit commit)
    {
        while (saving is not null && commit.HasRoomForSubscription && saving.TryDequeue(out var subscription))
        {
            if (!subscription.IsRemoved)
            {
                commit.Save(subscription.Record);
            }
        }
    }

    public void Confirm(Commit commit)
    {
        foreach (var (id, saved) in commit.Subscriptions)
        {
            Find(id)?.Saved = saved;
        }
    }

    private static StreamReply Describe(Subscription subscription) =>
        StreamReply.Done with { Epoch = subscription.Record.Epoch, Cursor = subscription.Record.Cursor };

    // A token beyond the end comes from another provider or from before a restore. Following it would skip events.
    private static Position? CursorBefore(Position? token, StreamHead head)
    {
        if (token is not { } first || first > head.Last)
        {
            return null;
        }

        // Whoever has a token has seen its event, so only the deletion of later events is a loss.
        return first == default || first == head.Deleted ? head.Deleted : first with { Index = first.Index - 1 };
    }

    private Subscription Add(Commit commit, Subscriber subscriber, Position cursor)
    {
        var head = commit.Head;
        var record = new SubscriptionRecord(subscriber, commit.Number, cursor)
        {
            Events = cursor < head.Last ? head.DeletedEvents : head.Events,
            Bytes = head.Bytes,
        };
        var added = new Subscription(record, options) { HeardAt = commit.Now.Elapsed };
        all.Add(subscriber.Id, added);
        commit.Save(record);
        return added;
    }
}
