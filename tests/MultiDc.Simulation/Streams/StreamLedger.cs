using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.Simulation.Streams;

/// <summary>All events that were meant for one stream, and the order in which the store has committed them.</summary>
internal sealed class StreamLedger
{
    private readonly StreamWorld world;
    private readonly List<SentEvent> sent = [];

    // A restore does not lower it.
    private Position highestToken;

    public StreamLedger(StreamWorld world, int number)
    {
        this.world = world;
        Name = new($"{StreamWorld.Provider}:orders:{number}");
        Grain = Name.Grain;
        Tag = StreamKeys.TagOf(Name);
        HeadKey = StreamWorld.Keys.Head(Tag);
    }

    public StreamName Name { get; }

    public GrainId Grain { get; }

    public string Tag { get; }

    public string HeadKey { get; }

    public ulong NewestClaim { get; set; }

    /// <summary>The committed events, including those that retention has deleted.</summary>
    public List<SentEvent> History { get; } = [];

    public Position Last => History is [.., var last] ? last.Position : default;

    public Position Deleted { get; set; }

    public List<SubscriptionLedger> Subscriptions { get; } = [];

    public SentEvent? FindStuckInOutbox() => sent.Find(static one => one is { InOutboxAt: > 0, StoredAt: 0 });

    public SentEvent EventOf(StreamEvent content) => sent[BitConverter.ToInt32(content.Payload)];

    public SubscriptionLedger SubscriptionOf(Guid id) => Subscriptions.First(one => one.Subscriber.Id == id);

    /// <summary>The beginning, or the token of an event that may have been deleted.</summary>
    public Position PickToken() => History.Count == 0 || world.Random.OneIn(4) ? default : world.Random.Pick(History).Position;

    public SentEvent NewEvent(string producer, SentEvent? cause = null)
    {
        var canFail = world.Plan.HasPoison && sent.Count < 60;
        sent.Add(new(this, sent.Count, producer, cause)
        {
            IsPoison = canFail && world.Random.OneIn(25),
            FailsOnce = canFail && world.Random.OneIn(25),
            BreaksFilters = canFail && world.Random.OneIn(8),
        });
        return sent[^1];
    }

    public SubscriptionLedger AddSubscription(GrainId consumer, string? cluster)
    {
        var filter = cluster is not null && world.Random.OneIn(4) ? "even" : null;
        var subscriber = new Subscriber(world.NewId(), Subscriber.NameOf(consumer), cluster, filter);
        Subscriptions.Add(new(world, this, subscriber)
        {
            Consumer = consumer,
            IsWanted = subscriber.IsImplicit,
            TakesBatches = world.Random.OneIn(2),
        });
        return Subscriptions[^1];
    }

    public void Append(SentEvent added, Position position)
    {
        if (added.StoredAt > 0)
        {
            world.Report("StoredOnce", $"{added} is appended again as {position}");
        }
        else if (!added.IsOffered && added.InOutboxAt == 0)
        {
            world.Report("RefusedIsNotStored", $"{added} is appended, although it was refused or its state was not written");
        }
        else if (position <= highestToken)
        {
            world.Report("TokensIncrease", $"{this} issues {position} after {highestToken}");
        }
        else if (History.FindLast(one => one.Producer == added.Producer) is { } previous && previous.Number > added.Number)
        {
            world.Report("ProducerOrder", $"{added} is appended after {previous}, which {added.Producer} has published later");
        }

        added.StoredAt = world.Store.Revision.Value;
        added.Position = highestToken = position;
        History.Add(added);
        world.Note(added.InOutboxAt > 0 ? "AppendedFromOutbox" : "Appended", added);
    }

    /// <summary>Returns the action that takes the ledger back to this moment.</summary>
    public Action Backup()
    {
        var revision = world.Store.Revision.Value;
        var deleted = Deleted;
        var stored = Subscriptions.ToDictionary(static one => one, static one => one.Stored);
        return () =>
        {
            Deleted = deleted;
            History.RemoveAll(one => one.StoredAt > revision);
            sent.FindAll(one => one.StoredAt > revision).ForEach(static one => one.StoredAt = 0);
            sent.FindAll(one => one.InOutboxAt > revision).ForEach(static one => one.InOutboxAt = 0);
            Subscriptions.ForEach(one => one.Restore(stored.GetValueOrDefault(one)));
        };
    }

    public override string ToString() => Name.Text;
}
