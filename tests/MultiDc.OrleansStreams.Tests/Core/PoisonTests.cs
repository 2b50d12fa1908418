using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Tests.Formats;

namespace MultiDc.OrleansStreams.Tests.Core;

public sealed class PoisonTests
{
    private static readonly StreamHead Head = new("events:orders:ada") { Last = new(1, 2) };

    private static readonly Page ThreeEvents =
        new([new(new(Head.Last, 0, 0), new(default, 0, 0), [new([1], []), new([2], []), new([3], [])])], Head.Last);

    [Theory]
    [InlineData("Failed Failed", true)]
    [InlineData("Refused Refused", true)]
    [InlineData("Refused Failed", false)]
    [InlineData("Refused Failed Failed", true)]
    public void An_event_is_parked_only_if_it_fails_twice_in_the_same_way(string replies, bool isParked)
    {
        var options = new MultiDcStreamOptions { ParkPoisonEvents = true };
        var subscriber = new Subscriber(Guid.Empty, "cart:ada", "eu");
        var subscription = new Subscription(new(subscriber, Epoch: 1, Cursor: default), options);
        var stored = new StoredEvent(new(new(5, 0), 1, 0), new(default, 0, 0), 0, new([1], []));
        var head = new StreamHead("events:orders:ada") { Last = stored.Position };
        var delivery = new Delivery(head.Stream, subscriber, Epoch: 1, Cursor: default, [new(stored.Position, stored.Event)]);

        StreamRequest.Park? park = null;
        foreach (var (attempt, status) in replies.Split(' ').Select(Enum.Parse<DeliveryStatus>).Index())
        {
            var now = attempt * options.PoisonTimeout;
            park = subscription.Acknowledge(head, new(delivery, [stored], now), new(status), now);
        }

        Assert.Equal(isParked, park is not null);
    }

    [Fact]
    public void By_default_a_failing_event_blocks_its_subscription_until_it_succeeds()
    {
        var subscription = new Subscription(new(Examples.Cart, 1, default), new());

        Assert.Null(Attempt(subscription, 0, new(DeliveryStatus.Failed)));
        Assert.False(subscription.IsBlocked);
        Assert.Null(Attempt(subscription, 85, new(DeliveryStatus.Failed)));
        Assert.Null(Attempt(subscription, 1_000_000, new(DeliveryStatus.Failed) { IsUnreadable = true }));
        Assert.True(subscription.IsBlocked);

        Attempt(subscription, 1_000_005, new(DeliveryStatus.Handled, 1));
        Assert.False(subscription.IsBlocked);
        Assert.Equal(new(1, 0), subscription.Record.Cursor);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void The_events_before_one_that_breaks_the_filter_are_delivered_and_then_it_fails_like_any_other(bool parks)
    {
        var subscription = new Subscription(new(Examples.Cart, 1, default), new() { ParkPoisonEvents = parks });

        var before = NextBatch(0);
        Assert.Equal(new(1, 0), Assert.Single(before.Delivery.Events).Position);
        subscription.Acknowledge(Head, before, new(DeliveryStatus.Handled, 1), TimeSpan.Zero);

        Assert.Null(FailAt(1));
        Assert.Equal(parks ? new Position(1, 1) : null, FailAt(61)?.Poison.Position);
        Assert.Equal(new(1, 0), subscription.Record.Cursor);
        Assert.True(subscription.IsBlocked);

        Batch NextBatch(int seconds) => subscription.NextBatch(
            Head, ThreeEvents, 1000, static (_, one) => one.Payload is [2] ? throw new FormatException() : true,
            TimeSpan.FromSeconds(seconds));

        StreamRequest.Park? FailAt(int seconds)
        {
            var batch = NextBatch(seconds);
            Assert.IsType<FormatException>(batch.FilterFailure);
            Assert.Empty(batch.Delivery.Events);
            return subscription.Acknowledge(Head, batch, new(DeliveryStatus.Refused), batch.BeganAt);
        }
    }

    private static StreamRequest.Park? Attempt(Subscription subscription, int seconds, DeliveryReply reply)
    {
        var now = TimeSpan.FromSeconds(seconds);
        return subscription.Acknowledge(Head, subscription.NextBatch(Head, ThreeEvents, 1000, static (_, _) => true, now), reply, now);
    }
}
