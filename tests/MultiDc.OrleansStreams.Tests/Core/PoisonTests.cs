using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Core;

public sealed class PoisonTests
{
    [Theory]
    [InlineData("Failed Failed", true)]
    [InlineData("Refused Refused", true)]
    [InlineData("Refused Failed", false)]
    [InlineData("Refused Failed Failed", true)]
    public void An_event_is_parked_only_if_it_fails_twice_in_the_same_way(string replies, bool isParked)
    {
        var options = new MultiDcStreamOptions();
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
}
