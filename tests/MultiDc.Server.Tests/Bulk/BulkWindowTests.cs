using MultiDc.Routing.Bulk;

namespace MultiDc.Server.Tests.Bulk;

public sealed class BulkWindowTests
{
    [Theory]
    [InlineData(0.128, 30, 1, 300)]
    [InlineData(1, 70, 1, 80)]
    [InlineData(10, 30, 1, 60)]
    [InlineData(10, 70, 4, 90)]
    [InlineData(50, 30, 1, 60)]
    [InlineData(50, 70, 2, 90)]
    [InlineData(50, 40, 16, 90)]
    [InlineData(1000, 1, 1, 90)]
    [InlineData(1000, 200, 1, 130)]
    public void Senders_fill_the_link_and_keep_its_queue_short(double megabits, int roundTripMs, int senders, int maxWaitMs)
    {
        var network = new SharedNetwork { Megabits = megabits, RoundTripMs = roundTripMs };
        for (var i = 0; i < senders; i++)
        {
            network.AddSender();
            network.Run(3);
        }

        network.Run(10);
        var (use, waitMs) = network.Run(300);
        Assert.InRange(use, 0.9, 1.01);
        Assert.InRange(waitMs, 0, maxWaitMs);
    }

    [Theory]
    [InlineData(5, 30, 2, 70)]
    [InlineData(500, 30, 2, 70)]
    [InlineData(50, 430, 25, 280)]
    public void The_window_follows_a_change_of_the_network(double megabits, int roundTripMs, int withinSeconds, int maxWaitMs)
    {
        var network = new SharedNetwork { Megabits = 50, RoundTripMs = 30 };
        network.AddSender();
        network.Run(13);
        network.Megabits = megabits;
        network.RoundTripMs = roundTripMs;
        network.Run(withinSeconds);
        var (use, waitMs) = network.Run(20);
        Assert.InRange(use, 0.85, 1.02);
        Assert.InRange(waitMs, 0, maxWaitMs);
    }

    [Fact]
    public void A_sender_with_little_to_send_keeps_its_window()
    {
        var window = new BulkWindow();
        var roundTrip = TimeSpan.FromMilliseconds(50);
        window.Confirm(window.Send(1_000_000, TimeSpan.Zero), roundTrip);
        for (var now = roundTrip; now < TimeSpan.FromMinutes(1); now += roundTrip)
        {
            window.Confirm(window.Send(5000, now), now + roundTrip);
        }

        Assert.InRange(window.Bytes, 1_000_000, 2_000_000);
    }
}
