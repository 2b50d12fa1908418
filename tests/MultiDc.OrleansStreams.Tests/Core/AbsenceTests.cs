using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Core;

/// <summary>What a stream does for subscribers that are away, with the real default limits.</summary>
public sealed class AbsenceTests
{
    private const long MiB = 1024 * 1024;
    private const string Grain = "cart:ada";
    private const string Client = "sys.client:7";

    private static readonly Moment YearLater = new(TimeSpan.FromSeconds(5), 365 * TimeSpan.MillisecondsPerDay);

    private readonly Deployment deployment = new();

    [Theory]
    [InlineData(Grain, false, 0, 63, null)]
    [InlineData(Grain, false, 100, 64, "its subscriber cart:ada")]
    [InlineData(Grain, true, 0, 1023, null)]
    [InlineData(Grain, true, 0, 1024, "its absent subscriber cart:ada .*unsubscribe")]
    [InlineData(Client, false, 19, 64, "its subscriber sys.client:7")]
    [InlineData(Client, false, 20, 1023, null)]
    [InlineData(Client, true, 60, 5000, null)]
    public void Producers_wait_at_the_limit_of_each_kind_of_subscriber(
        string consumer, bool isAbsent, int silentSeconds, long behindMiB, string? refusal)
    {
        var record = new SubscriptionRecord(new(Guid.Empty, consumer, "eu"), 1, default) { IsAbsent = isAbsent };
        var state = StateWith(behindMiB, new(), record);

        var reply = Publish(state, new(TimeSpan.FromSeconds(silentSeconds), 0));

        Assert.Equal(refusal is null ? ReplyStatus.Done : ReplyStatus.Full, reply.Status);
        Assert.Matches(refusal ?? "^$", reply.Detail);
    }

    [Theory]
    [InlineData(null, true, 5000, false)]
    [InlineData(366, true, 5000, false)]
    [InlineData(364, true, 1, true)]
    [InlineData(null, false, 1, false)]
    [InlineData(null, false, 76, true)]
    public void Only_an_option_deletes_an_undelivered_event(int? retentionDays, bool waits, long behindMiB, bool isDeleted)
    {
        var options = new MultiDcStreamOptions();
        options.WaitForAbsentSubscribers &= waits;
        options.AbsentSubscriberRetention = retentionDays is { } days ? TimeSpan.FromDays(days) : options.AbsentSubscriberRetention;
        var state = StateWith(behindMiB, options, new SubscriptionRecord(new(Guid.Empty, Grain, "eu"), 1, default) { IsAbsent = true });
        var subscription = state.Subscriptions.All.Single();
        var delivery = new Delivery(state.Head.Stream, subscription.Subscriber, 1, default, [new(new(1, 0), new([1], []))]);
        state.Acknowledge(subscription, new(delivery, [], default), new(DeliveryStatus.Unreachable), default);
        state.Acknowledge(subscription, new(delivery, [], default), new(DeliveryStatus.Unreachable), default);

        Assert.True(subscription.IsStillAbsent);
        Assert.Equal(isDeleted, DeletesOldest(state));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(3, false)]
    [InlineData(9000, true)]
    public void A_renewal_raises_an_epoch_that_a_restore_has_lowered(long ofClient, bool isRaised)
    {
        var record = new SubscriptionRecord(new(Guid.Empty, Client, "eu"), 3, default);
        var state = StateWith(1, new(), record);

        var reply = state.Subscriptions.Subscribe(state.Begin(YearLater), new(record.Subscriber) { Epoch = ofClient });

        Assert.Equal(isRaised ? ofClient + 1 : 3, reply.Epoch);
        Assert.Equal(reply.Epoch, state.Subscriptions.All.Single().Record.Epoch);
    }

    [Fact]
    public void A_class_that_may_subscribe_keeps_events_up_to_the_limit_of_an_absent_subscriber()
    {
        var state = StateWith(1, new() { MaxBacklogBytes = 2, IdleTimeout = TimeSpan.Zero });
        deployment.UndecidedClass = "audit";

        Assert.False(DeletesOldest(state));
        Assert.True(Publish(state, YearLater).IsDone);
        Assert.Contains("class 'audit'", Publish(state, YearLater).Detail);
        var idle = state.Begin(YearLater);
        Assert.True(state.Finish(idle, isOwnerBusy: false));
        Assert.Equal(DueMinutes.AbsentSubscriber, idle.Head.Due);

        deployment.UndecidedClass = null;
        Assert.True(Publish(state, YearLater).IsDone);
        Assert.True(DeletesOldest(state));
    }

    private static StreamReply Publish(StreamState state, Moment now)
    {
        var commit = state.Begin(now);
        var reply = state.Decide(commit, new StreamRequest.Publish(Guid.NewGuid(), 1, [new([1], [])]));
        state.Finish(commit, isOwnerBusy: true);
        state.Confirm(commit, commit.Number + 1, now.Elapsed);
        return reply;
    }

    private static bool DeletesOldest(StreamState state)
    {
        var commit = state.Begin(YearLater);
        state.Decide(commit, new StreamRequest.Delete([new(new(1, 0), EndBytes: 1, At: 0)]));
        return commit.Deleted is not [];
    }

    private StreamState StateWith(long retainedMiB, MultiDcStreamOptions options, params SubscriptionRecord[] subscriptions) =>
        new(new("events:orders:ada") { Last = new(9, 0), Bytes = retainedMiB * MiB }, subscriptions, revision: 10, deployment, options);

    private sealed class Deployment : IDeployment
    {
        public IReadOnlyList<Subscriber> ImplicitSubscribers => [];

        public string? UndecidedClass { get; set; }

        public bool IsClusterRunning(string cluster) => true;

        public bool IsInOwnCluster(Subscriber implicitSubscriber) => true;

        public IReadOnlyList<string> ClustersOf(Subscriber subscriber) => ["eu"];
    }
}
