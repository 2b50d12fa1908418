using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

public sealed class DowntimeTests
{
    private static readonly Pictures Whole = new();
    private static readonly Pictures Alone = new() { Lost = ["dc2", "dc3"] };

    private readonly Journals system = new();

    public DowntimeTests() => system.Watch(10, Whole, "dc1", "dc2");

    [Fact]
    public void The_second_loss_stops_the_service_from_its_true_time_although_the_console_looks_late()
    {
        system.Still = ["dc3"];
        system.Watch(8, new() { Lost = ["dc3"] }, "dc1");
        Assert.Empty(system.Collect().Downtimes);
        var at = system.NowMs;
        system.Still = ["dc2", "dc3"];
        system.Run(4);
        system.Watch(75, Alone, "dc1");
        Assert.Null(Assert.Single(system.Collect().Downtimes).To);
        system.Still = [];
        system.Watch(1, Whole, "dc1");

        var story = system.Collect();
        var downtime = Assert.Single(story.Downtimes);
        Assert.Equal((at, at + 80_000), (downtime.From, downtime.To));
        Assert.Equal([("dc2", true), ("dc3", false)], story.Incidents.Select(static one => (one.Datacenter, one.StoppedService)));
        Assert.Equal(
            ["the service resumed", "the service stopped in 3 of 3 shards"],
            story.ListEvents(50).Where(static one => one.Datacenter is null).Select(static one => one.Text));
    }

    [Fact]
    public void Two_consoles_tell_one_downtime_with_the_most_shards_that_were_down()
    {
        var at = system.NowMs;
        var broken = new Pictures { Stopped = ["orders/1@dc2", "orders/1@dc3"] };
        system.Watch(5, broken, "dc1", "dc2");
        system.Watch(5, broken with { Stopped = [.. broken.Stopped, "orders/0@dc2", "orders/0@dc3"] }, "dc2");
        system.Watch(5, broken, "dc1", "dc2");
        system.Watch(1, Whole, "dc1", "dc2");
        var downtime = Assert.Single(system.Collect().Downtimes);
        Assert.Equal((at + 1000, at + 16_000, 2, 3), (downtime.From, downtime.To, downtime.ShardsDown, downtime.Shards));
        Assert.Equal("dc1 dc2", string.Join(' ', downtime.SeenFrom));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_console_that_was_cut_off_is_believed_only_if_the_others_were_apart_too(bool areApart, int downtimes)
    {
        system.IsCut = (from, to) => areApart || from == "dc1" || to == "dc1";
        system.Watch(20, Alone, "dc1");
        system.IsCut = static (_, _) => false;
        system.Watch(1, Whole, "dc1");
        Assert.Equal(downtimes, system.Collect().Downtimes.Length);
    }

    [Fact]
    public void A_late_report_is_no_downtime_nor_is_the_start_of_a_console()
    {
        system.Watch(1, Alone, "dc1");
        system.Watch(1, Whole, "dc1");
        system.Watch(20, new() { Lost = ["dc1", "dc2"] }, "dc3");
        Assert.Empty(system.Collect().Downtimes);
    }

    [Fact]
    public void A_console_that_stands_still_does_not_prolong_a_downtime()
    {
        system.Watch(5, Alone, "dc1");
        var at = system.NowMs;
        system.Run(600);
        system.Watch(1, Whole, "dc1");
        Assert.Equal(at + 10_000, Assert.Single(system.Collect().Downtimes).To);
    }

    [Fact]
    public void A_downtime_that_a_killed_console_has_left_open_ends()
    {
        system.Watch(5, Alone, "dc1");
        system.Collect();
        system.Start("dc1");
        system.Run(11);
        Assert.NotNull(Assert.Single(system.Collect().Downtimes).To);
    }

    [Fact]
    public void The_last_downtimes_outlast_a_flood_of_other_notes()
    {
        for (var i = 0; i <= HistoryStory.MaxIncidents; i++)
        {
            system.Watch(3, Alone, "dc1");
            system.Watch(1, Whole, "dc1");
        }

        var at = system.NowMs;
        system.Run(1);
        for (var i = 0; i < 1000; i++)
        {
            system.Of["dc1"].NoteChange(new("dc1"), $"{i}");
        }

        var downtimes = system.Collect().Downtimes;
        Assert.Equal((HistoryStory.MaxIncidents, at), (downtimes.Length, downtimes[0].To));
    }
}
