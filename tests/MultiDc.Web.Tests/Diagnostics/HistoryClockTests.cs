using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Web.Console;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>The console's history when the wall clock steps. Steps are in hours.</summary>
public sealed class HistoryClockTests
{
    private const int Year = 365 * 24;

    private readonly Journals system = new();

    public HistoryClockTests() => system.Watch(30, new Pictures(), "dc1");

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    [InlineData(Year)]
    [InlineData(-Year)]
    public void Figures_continue_after_a_step_and_after_its_correction(int hours)
    {
        system.Collect();
        foreach (var step in new[] { hours, -hours })
        {
            system.StepClock(step);
            for (var i = 0; i < 50; i++)
            {
                system.Run(2);
                system.Collect();
            }

            Assert.Equal(12, HistoryPage.Of(system.Archive).WritesPerSecond.LastOrDefault());
        }
    }

    [Fact]
    public void Figures_of_a_silo_whose_clock_was_ahead_return_after_the_correction()
    {
        var other = new Journals { NowMs = system.NowMs };
        foreach (var step in new[] { Year, -Year })
        {
            other.StepClock(step);
            other.Run(90);
            system.Run(90);
            system.Archive.Add("far", other.Of["dc1"].Since(system.Archive.MarksOf("far")));
        }

        system.Collect();
        Assert.Equal(16, HistoryPage.Of(system.Archive).WritesPerSecond[^1]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_step_neither_invents_nor_hides_an_outage(int hours)
    {
        system.StepClock(hours);
        var at = system.NowMs;
        system.Still = ["dc3"];
        system.Run(1);
        Assert.Empty(system.Collect().Incidents);
        system.Run(5);
        Assert.Equal(at, Assert.Single(system.Collect().Incidents).LastHeard);
    }

    [Fact]
    public void An_election_after_a_step_back_belongs_to_its_own_incident()
    {
        system.Of["dc1"].NoteElection(new("orders", 2), "dc3");
        system.StepClock(-1);
        system.Run(10);
        system.Pause();
        Assert.Equal(2, Assert.Single(system.Collect().Incidents).ShardsElected);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_downtime_across_a_step_back_is_noted_and_does_not_end_before_it_begins(int secondsBefore)
    {
        var alone = new Pictures { Lost = ["dc2", "dc3"] };
        system.Watch(secondsBefore, alone, "dc1");
        system.StepClock(-1);
        system.Watch(5, alone, "dc1");
        system.Watch(1, new Pictures(), "dc1");
        var downtime = Assert.Single(system.Collect().Downtimes);
        Assert.True(downtime.To >= downtime.From);
    }

    [Fact]
    public void After_a_step_back_the_console_awaits_a_new_return_but_none_from_the_future()
    {
        var collector = new HistoryCollector(null!, null!, system.Of["dc1"], system, NullLogger<HistoryCollector>.Instance);
        AddReturnOf("dc2");
        system.StepClock(-Year);
        Assert.False(collector.AwaitsCatchingUp);
        AddReturnOf("dc3");
        Assert.True(collector.AwaitsCatchingUp);

        void AddReturnOf(string datacenter)
        {
            HistoryNote note = new(NoteKind.Silence, system.NowMs - 20_000, system.NowMs, datacenter) { Number = 1, Version = 1 };
            collector.Archive.Add("dc1", new("dc1-a", new(Guid.NewGuid(), 1, 0), [note], []));
        }
    }
}
