namespace MultiDc.OrleansStreams.Core;

/// <summary>Decides when events are deleted, and when producers wait.</summary>
internal static class RetentionRules
{
    /// <summary>A time far in the future counts too. It came from a wrong clock, and would block all later deletions.</summary>
    public static bool HasExpired(long writtenAt, Moment now, MultiDcStreamOptions options) =>
        Math.Abs(now.UnixMilliseconds - writtenAt) >= options.Retention.TotalMilliseconds;

    public static bool CanDelete(RecordKey record, Commit commit, IEnumerable<Subscription> subscriptions, MultiDcStreamOptions options)
    {
        // A clock step must not use up the time that an absent subscriber has to return.
        var age = TimeSpan.FromMilliseconds(commit.Now.UnixMilliseconds - record.At) - commit.Now.SteppedForward;
        var isTooOld = options.ExpiresUndeliveredEvents && age >= options.AbsentSubscriberRetention;
        var isTooFarBehind = !options.WaitForAbsentSubscribers && commit.Head.Bytes - record.EndBytes >= options.MaxBacklogBytes;
        var ignoresAbsent = isTooOld || isTooFarBehind;
        return HasExpired(record.At, commit.Now, options)
            && subscriptions.All(one => one.HasPassed(record.Last) || (ignoresAbsent && one.IsStillAbsent));
    }

    public static bool BlocksProducers(Subscription subscription, StreamHead head, TimeSpan now, MultiDcStreamOptions options)
    {
        var backlog = subscription.BacklogOf(head);
        if (subscription.Record.IsAbsent)
        {
            // The subscription of a client expires soon, which bounds its backlog.
            return options.WaitForAbsentSubscribers && !subscription.Subscriber.IsClient && FillsAbsentBacklog(backlog, options);
        }

        // A client that has crashed counts as absent only after its calls have timed out, and those of the producers would too.
        return subscription.IsSilentClient(now) ? FillsAbsentBacklog(backlog, options) : backlog >= options.MaxBacklogBytes;
    }

    public static bool FillsAbsentBacklog(long backlog, MultiDcStreamOptions options) =>
        backlog / StreamLimits.AbsentBacklogFactor >= options.MaxBacklogBytes;

    /// <summary>When a stream that is deactivated now must be woken. Null if never.</summary>
    public static long? NextDue(StreamHead head, IEnumerable<Subscription> subscriptions, Moment now, MultiDcStreamOptions options)
    {
        // An absent subscriber hears of deleted events when it resumes, or with the next event.
        if (head.IsEmpty)
        {
            return null;
        }

        if (subscriptions.Any(one => one.HasWork(head)))
        {
            return DueMinutes.AbsentSubscriber;
        }

        // One activation can then delete all events.
        var expiresAt = Math.Min(head.LastAt, now.UnixMilliseconds) + (long)options.Retention.TotalMilliseconds;
        return DueMinutes.Of(Math.Max(expiresAt, now.UnixMilliseconds)) + 1;
    }
}
