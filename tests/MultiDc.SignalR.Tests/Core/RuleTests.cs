namespace MultiDc.SignalR.Tests.Core;

/// <summary>The rules that the simulation does not judge: waiting, bounds, and what is spared after a loss.</summary>
public sealed class RuleTests : IInboxSink
{
    private static readonly Guid Sender = Guid.NewGuid();

    private readonly List<Loss> losses = [];
    private readonly List<string> delivered = [];
    private readonly HashSet<Guid> givenUp = [];
    private readonly Outbox outbox = new(Sender, maxBytes: 10_000);
    private readonly Inbox inbox;
    private RouterLog router = new(Guid.NewGuid());
    private TimeSpan now = TimeSpan.FromMinutes(1);

    public RuleTests()
    {
        inbox = new(Guid.NewGuid(), () => now, this);
        outbox.SetClusters(["east", "west"]);
        Read();
    }

    [Fact]
    public void A_lost_cluster_delays_sends_only_until_the_first_has_timed_out()
    {
        Add("a");
        Push(toWest: false);
        now += Limits.SendTimeout - TimeSpan.FromTicks(1);
        Add("b");
        Push(toWest: false);
        Assert.Equal(1, outbox.Completed);

        now += TimeSpan.FromTicks(1);
        Add("c");
        Push(toWest: false);
        Assert.Equal(4, outbox.Completed);
    }

    [Fact]
    public void A_message_does_not_wait_for_the_answer_to_the_previous_one()
    {
        Add("a");
        var first = outbox.Plan(now)[0].Batch;
        Add("b");
        var second = outbox.Plan(now)[0].Batch;

        Assert.False(router.TryAppend(second, now));
        Assert.True(router.TryAppend(first, now));
        Assert.True(router.TryAppend(second, now));
        Read();
        Assert.Equal(["a", "b"], delivered);
    }

    [Fact]
    public void Only_unfinished_sends_fill_the_outbox()
    {
        var large = new Message(MessageKind.All, "hub", []) { Payloads = [new("json", new byte[6000])] };

        Assert.True(outbox.TryAdd(large, now));
        Assert.False(outbox.TryAdd(large, now));
        Push();
        Assert.True(outbox.TryAdd(large, now));
        Assert.InRange(outbox.Bytes, 6000, 10_000);
    }

    [Fact]
    public void A_gap_spares_other_groups_and_later_connections()
    {
        var sentAt = now;
        Add("news");
        Push(toWest: false);
        now += Limits.Patience;
        Push();
        Read();

        var loss = Assert.Single(losses);
        Assert.True(loss.Affects(sentAt, [SlotOf("news")]));
        Assert.False(loss.Affects(sentAt, [SlotOf("sports")]));
        Assert.False(loss.Affects(sentAt + TimeSpan.FromTicks(1), [SlotOf("news")]));
        Assert.Equal([Sender], givenUp);
    }

    [Fact]
    public void A_cluster_that_returns_has_missed_only_what_was_sent_while_it_was_gone()
    {
        var connectedAt = now;
        Add("sports");
        Push();
        Read();
        outbox.SetClusters(["east"]);
        Add("news");
        Push();
        now += Limits.Patience;
        Push();

        outbox.SetClusters(["east", "west"]);
        Push();
        Read();

        var loss = Assert.Single(losses);
        Assert.True(loss.Affects(connectedAt, [SlotOf("news")]));
        Assert.False(loss.Affects(connectedAt, [SlotOf("sports")]));
    }

    [Fact]
    public void A_gap_that_began_before_the_skipped_messages_spares_no_group()
    {
        Assert.True(router.TryAppend(new(Sender, 3, []) { Skipped = new(2, [SlotOf("news")]) }, now));
        Read();

        Assert.True(Assert.Single(losses).Affects(now, [SlotOf("sports")]));
    }

    [Fact]
    public void A_gap_closes_a_later_connection_that_got_a_delayed_message_from_before_it()
    {
        Assert.True(router.TryAppend(new(Sender, 1, [new(MessageKind.Groups, "hub", ["news"])]), now));
        Assert.True(router.TryAppend(new(Sender, 3, []) { AgeOfPrevious = TimeSpan.FromSeconds(10) }, now));
        Read();

        Assert.Equal(["news"], delivered);
        Assert.True(Assert.Single(losses).Affects(connectedAt: now - TimeSpan.FromSeconds(5), [SlotOf("news")]));
    }

    [Fact]
    public void A_sender_that_crashes_during_a_send_closes_nothing()
    {
        Push();
        Add("a");
        Push(toWest: false);

        ReadFor(Limits.Patience * 3);
        Assert.Empty(losses);
        Assert.Equal([Sender], givenUp);
    }

    [Theory]
    [InlineData("continues", false)]
    [InlineData("has stopped", false)]
    [InlineData("crashes", true)]
    public void The_loss_of_a_router_closes_connections_if_a_sender_is_not_heard_again(string sender, bool isLoss)
    {
        outbox.IsEnding = sender == "has stopped";
        Push();
        Read();
        Assert.Equal(outbox.IsEnding, outbox.HasEnded);

        router = new(Guid.NewGuid());
        ReadFor(Limits.HeartbeatPeriod);
        if (sender == "continues")
        {
            Push();
        }

        ReadFor(Limits.Patience);
        Assert.Equal(isLoss, losses.Count > 0);
    }

    [Fact]
    public void A_server_that_falls_behind_or_cannot_read_loses_its_connections()
    {
        router = new(Guid.NewGuid(), maxBytes: 100);
        Read();
        Push();
        Read();
        now += Limits.Patience;
        inbox.Check();

        Assert.Equal([CloseReason.Behind, CloseReason.Unreachable], losses.Select(static loss => loss.Reason));
    }

    [Fact]
    public void Heartbeats_wake_no_reader()
    {
        Push();
        Assert.False(router.HasNews(inbox.Cursor));
        Add("a");
        Push();
        Assert.True(router.HasNews(inbox.Cursor));
    }

    void IInboxSink.Deliver(Guid sender, Message message) => delivered.Add(message.Names[0]);

    void IInboxSink.Lose(Loss loss) => losses.Add(loss);

    void IInboxSink.StopWaitingFor(Guid sender) => givenUp.Add(sender);

    private static int SlotOf(string group) => Slots.Of(MessageKind.Groups, "hub", group);

    private void Add(string group) => Assert.True(outbox.TryAdd(new(MessageKind.Groups, "hub", [group]), now));

    // The inbox is in west. East accepts everything.
    private void Push(bool toWest = true)
    {
        while (outbox.Plan(now) is [_, ..] pushes)
        {
            foreach (var (lane, batch) in pushes)
            {
                var isAccepted = lane.Cluster == "east" || (toWest && router.TryAppend(batch, now));
                lane.Finish(batch, isAccepted ? PushOutcome.Accepted : PushOutcome.Failed, now);
            }
        }
    }

    private void Read() => inbox.Accept(router.Read(inbox.Cursor, now));

    private void ReadFor(TimeSpan duration)
    {
        for (var end = now + duration; now <= end; now += TimeSpan.FromSeconds(1))
        {
            Read();
            inbox.Check();
        }
    }
}
