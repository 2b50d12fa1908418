using System.Text;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Streams;

/// <summary>Checks a batch at the moment when the store applies it, whether or not its writer ever hears of that.</summary>
internal sealed class CommitChecks(StreamWorld world, StreamLedger stream, ModelStream owner, CommitChecks.Change[] changes)
{
    private static readonly TimeSpan ClockDrift = TimeSpan.FromSeconds(1);
    private static readonly string Records = $"{GrainWorld.Keys.AllStreams}events/";
    private static readonly string Marks = $"{GrainWorld.Keys.AllStreams}due/";
    private static readonly string Outboxes = StreamWorld.Keys.AllOutboxes(StreamWorld.Provider);

    public static void Check(StreamWorld world, StreamProcess writer, BatchOperation batch)
    {
        Change[] changes = [.. batch.Then.Select(step => new Change(Encoding.UTF8.GetString(step.Key.Span), world.Store.Find(step.Key)))];
        foreach (var entry in PutsBelow(changes, Outboxes))
        {
            var target = world.StreamOf(new(EventValue.HeaderOf<StreamAddress>(entry).Stream));
            Array.ForEach(EventValue.EventsOf(entry), one => target.EventOf(one).InOutboxAt = world.Store.Revision.Value);
        }

        foreach (var stream in world.Streams.Where(one => Array.Exists(changes, change => change.Key == one.HeadKey)))
        {
            if (world.Orleans.Owners.GetValueOrDefault(stream.Grain) is ModelStream owner && owner.Silo == writer)
            {
                new CommitChecks(world, stream, owner, changes).Check();
            }
            else
            {
                world.Report("OnlyOwnerWrites", $"{writer} has changed {stream} without its claim");
            }
        }
    }

    private static IEnumerable<KeyValueEntry> PutsBelow(Change[] changes, string prefix) =>
        changes.Where(change => change.IsBelow(prefix)).Select(static change => change.Entry).OfType<KeyValueEntry>();

    private void Check()
    {
        foreach (var entry in PutsBelow(changes, StreamWorld.Keys.AllParked))
        {
            var subscription = stream.SubscriptionOf(EventValue.HeaderOf<ParkedHeader>(entry).Subscription);
            subscription.NoteParked(stream.EventOf(EventValue.EventsOf(entry)[0]));
        }

        var deleted = changes.Where(static change => change.Entry is null && change.IsBelow(Records))
            .Select(static change => StreamKeys.ParseRecord(new(Encoding.UTF8.GetBytes(change.Key), default, default, default, 0, default)))
            .ToList();
        deleted.ForEach(record => stream.Deleted = Position.Max(stream.Deleted, record.Last));
        var continued = SaveSubscriptions();
        foreach (var record in PutsBelow(changes, Records).Select(EventValue.RecordOf))
        {
            Append(record);
        }

        deleted.ForEach(record => CheckDeletion(record, continued));
        CheckMark();
    }

    // Returns the subscriptions that this commit has neither created, rewound nor removed.
    private List<SubscriptionLedger> SaveSubscriptions()
    {
        var epochs = stream.Subscriptions.ConvertAll(static one => one.Stored?.Epoch);
        foreach (var change in changes.Where(change => change.IsBelow(stream.HeadKey) && change.Key != stream.HeadKey))
        {
            var subscription = stream.SubscriptionOf(Guid.Parse(change.Key.AsSpan(stream.HeadKey.Length)));
            if (change.Entry is { } entry)
            {
                subscription.NoteSaved(StoredValue.JsonOf<SubscriptionRecord>(entry));
            }
            else
            {
                subscription.NoteRemoved();
            }
        }

        return [.. stream.Subscriptions.Where((one, i) => one.Stored is { } stored && stored.Epoch == epochs[i])];
    }

    private void Append(EventRecord record)
    {
        foreach (var subscription in stream.Subscriptions.Where(static one => one.Subscriber.IsImplicit))
        {
            if (subscription.Stored is null)
            {
                world.Report("NothingSkipped", $"{stream} has events, but lacks the implicit {subscription}");
            }
            else if (subscription is { WasEverMissed: false, Rewinds.Count: 0 } && ReachLimit(subscription.Backlog))
            {
                world.Report("BackPressure", $"{stream} takes more events, although {subscription} is too far behind");
            }
        }

        foreach (var subscription in stream.Subscriptions.Where(static one => one.Stored is not null))
        {
            CheckAbsentBacklog(subscription);
            subscription.BytesSinceAnswer += record.Size;
        }

        for (var i = 0; i < record.Events.Count; i++)
        {
            stream.Append(stream.EventOf(record.Events[i]), new(record.Key.Last.Number, i));
        }
    }

    // Deletions and filters shorten a backlog without an answer, and the subscription of a client expires instead.
    private void CheckAbsentBacklog(SubscriptionLedger subscription)
    {
        if (world.Plan is { WaitForAbsentSubscribers: true, AbsentSubscriberRetention: null }
            && subscription.Subscriber is { IsClient: false, FilterData: null }
            && subscription.BytesSinceAnswer >= StreamLimits.AbsentBacklogFactor * world.Plan.MaxBacklogBytes)
        {
            world.Report("BackPressure", $"{stream} takes more events, although the absent {subscription} is too far behind");
        }
    }

    private void CheckDeletion(RecordKey record, List<SubscriptionLedger> subscriptions)
    {
        if (!MayBeOlderThan(record, world.Plan.Retention))
        {
            world.Report("RetentionKeeps", $"{stream} has deleted {record.Last} before its time");
        }

        foreach (var behind in subscriptions.Where(one => one.Stored!.Cursor < record.Last))
        {
            world.Note("DeletedForAbsent", behind);
            var later = stream.History.Where(one => one.Position > record.Last);
            var isTooFarBehind = !world.Plan.WaitForAbsentSubscribers && ReachLimit(later);
            if (!owner.Missed.Contains(behind) || !(isTooFarBehind || MayHaveWaitedTooLong(record)))
            {
                world.Report("RetentionKeeps", $"{stream} has deleted {record.Last}, which {behind} still needs");
            }
        }
    }

    // Any commit can be its owner's last, and then only the mark gets the stream a new one.
    private void CheckMark()
    {
        var isUrgent = stream.Subscriptions.Exists(static one => one.Stored is { IsAbsent: false } && one.Backlog.Any());
        if (isUrgent || stream.Deleted < stream.Last)
        {
            var marks = world.Scan(isUrgent ? StreamWorld.Keys.MarksAt(StreamWorld.Provider, DueMinutes.Now) : Marks);
            if (!Array.Exists(marks, mark => StoredValue.KeyOf(mark).EndsWith(stream.Tag, StringComparison.Ordinal)))
            {
                world.Report("WorkIsMarked", $"{stream} has events to {(isUrgent ? "deliver" : "delete")}, but no mark says so");
            }
        }
    }

    private bool ReachLimit(IEnumerable<SentEvent> events) => events.Sum(static one => one.Content.Size) >= world.Plan.MaxBacklogBytes;

    // Every process starts with the right time, so a step of its own clock is no excuse. Only a record's wrong date is.
    private bool MayHaveWaitedTooLong(RecordKey record)
    {
        var trueTime = owner.Silo.Clock.GetUtcNow() - owner.Silo.Clock.WallClockError;
        return trueTime - DateTimeOffset.FromUnixTimeMilliseconds(record.At) + ClockDrift >= world.Plan.AbsentSubscriberRetention;
    }

    private bool MayBeOlderThan(RecordKey record, TimeSpan age) =>
        world.Plan.HasWrongClocks || owner.Silo.Clock.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(record.At) + ClockDrift >= age;

    /// <summary>A key of the batch. Its entry is null if it was deleted.</summary>
    internal sealed record Change(string Key, KeyValueEntry? Entry)
    {
        public bool IsBelow(string prefix) => Key.StartsWith(prefix, StringComparison.Ordinal);
    }
}
