using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Web.Console;

namespace MultiDc.Web.Tests.Diagnostics;

public sealed class HistoryTests
{
    private readonly Journals system = new();

    public HistoryTests() => system.Run(10);

    [Fact]
    public void A_pause_that_nobody_watched_has_its_true_times_and_the_paused_silo_blames_nobody()
    {
        var at = system.Pause();
        system.Run(60);
        var incident = Assert.Single(system.Collect().Incidents);
        Assert.Equal(
            ("datacenter dc3 did not answer", at, at + 500, at + 750, at + 20_250, at + 23_000, 2),
            (incident.Title, incident.LastHeard, incident.Elected, incident.FirstCommit, incident.Back, incident.CaughtUp,
                incident.ShardsElected));
        Assert.Equal("silo dc3-a of dc3 stood still for 20.3 s", incident.Cause);
        Assert.DoesNotContain(system.Of["dc3"].Since([]).Notes, static note => note.Kind == NoteKind.Silence);

        var page = HistoryPage.Of(system.Archive);
        Assert.Equal(new(incident.Title, at, at + 20_250), Assert.Single(page.Outages));
        var during = Array.IndexOf(page.At, at + 10_000);
        Assert.Equal([8, 8, null], page.Datacenters.Select(one => one.RequestsPerSecond[during]));
        Assert.Equal((8, 12), (page.WritesPerSecond[during], page.WritesPerSecond[^1]));
    }

    [Theory]
    [InlineData("dc3", 6, false, true)]
    [InlineData("dc3", 6, true, false)]
    [InlineData("dc3", 700, false, false)]
    [InlineData("dc2", 6, false, false)]
    public void An_outage_that_recurs_before_the_catch_up_is_part_of_the_same_incident(
        string second, int secondsBetween, bool hasCaughtUp, bool isMerged)
    {
        var from = system.NowMs;
        system.Still = ["dc3"];
        system.Run(78);
        system.Still = [];
        system.Run(1);
        if (hasCaughtUp)
        {
            system.Of["dc1"].NoteCaughtUp(new("dc3"), system.NowMs);
        }

        system.Run(secondsBetween);
        var again = system.NowMs;
        system.Still = [second];
        system.Run(6);
        var ongoing = IncidentPage.Of(system.Collect()).Incidents[0];
        Assert.Equal(($"datacenter {second} does not answer", isMerged ? from : again), (ongoing.Title, ongoing.LastHeard));

        system.Still = [];
        system.Run(2);
        system.Of["dc1"].NoteCaughtUp(new(second), system.NowMs);
        var incidents = IncidentPage.Of(system.Collect()).Incidents;
        Assert.Equal(isMerged ? [from] : [again, from], incidents.Select(static one => one.LastHeard));
        Assert.Equal(isMerged ? [again] : null, incidents[0].Recurrences);
        Assert.Equal((again + 6250, system.NowMs), (incidents[0].Back, incidents[0].CaughtUp));
        Assert.Equal(isMerged ? 2 : 1, incidents[0].Timeline.Count(static one => one.Kind == HistoryEventKind.LastHeard));
        Assert.Single(incidents[0].Timeline, static one => one.Kind == HistoryEventKind.CaughtUp);

        // The charts shade only the times in which it was silent.
        Assert.Equal(2, HistoryPage.Of(system.Archive).Outages.Count);
    }

    [Fact]
    public void Only_the_others_tell_when_somebody_died_during_a_pause()
    {
        system.Still = ["dc3"];
        system.Run(20);
        var at = system.NowMs;
        system.Still = ["dc2"];
        system.Run(30);
        Assert.Equal(at, Assert.Single(system.Collect().Incidents, static one => one.Datacenter == "dc2").LastHeard);
    }

    [Fact]
    public void A_lasting_cut_does_not_swallow_a_later_outage()
    {
        system.IsCut = static (from, to) => (from, to) is ("dc1", "dc3") or ("dc3", "dc1");
        system.Run(60);
        system.Still = ["dc3"];
        system.Run(4);
        system.Still = [];
        system.Run(1);
        Assert.Equal(
            ["datacenter dc3 did not answer", "dc1 and dc3 do not reach each other"],
            system.Collect().Incidents.Select(static one => one.Title));
    }

    [Fact]
    public void The_only_silo_tells_of_its_own_pause()
    {
        system.Of.Remove("dc2");
        system.Of.Remove("dc3");
        var at = system.NowMs;
        system.NowMs += 19_750;
        system.Run(1);
        var incident = Assert.Single(system.Collect().Incidents);
        Assert.Equal(("silo dc1-a of dc1 did not answer", at, at + 20_000), (incident.Title, incident.LastHeard, incident.Back));
    }

    [Theory]
    [InlineData("dc1 dc2 dc3", "datacenter dc3 did not answer")]
    [InlineData("dc2 dc3", "dc2 and dc3 did not reach each other")]
    public void A_cut_is_one_incident(string concerned, string title)
    {
        system.IsCut = (from, to) => (from == "dc3" || to == "dc3") && concerned.Contains(from) && concerned.Contains(to);
        system.Run(10);
        system.IsCut = static (_, _) => false;
        system.Run(1);
        Assert.Equal(title, Assert.Single(system.Collect().Incidents).Title);
    }

    [Fact]
    public void A_hiccup_just_before_a_cut_does_not_move_the_blame()
    {
        system.IsCut = static (from, to) => (from, to) == ("dc1", "dc3");
        system.Run(4);
        system.IsCut = static (from, to) => (from, to) == ("dc2", "dc3");
        system.Run(1);
        system.IsCut = static (from, to) => from == "dc3" || to == "dc3";
        system.Run(10);
        Assert.Equal("datacenter dc3 does not answer", Assert.Single(system.Collect().Incidents, static one => one.Back is null).Title);
    }

    [Fact]
    public void A_late_ping_is_no_incident_nor_is_a_datacenter_that_starts_later()
    {
        system.Still = ["dc3"];
        system.Start("dc4");
        system.Run(1.5);
        system.Still = [];
        system.IsCut = static (from, to) => (from, to) == ("dc4", "dc3");
        system.Run(10);
        Assert.Empty(system.Collect().Incidents);
    }

    [Fact]
    public void With_a_majority_killed_the_console_keeps_what_they_had_recorded()
    {
        system.Still = ["dc3"];
        system.Of["dc2"].NoteElection(ShardId.Ring, "dc3");
        system.Run(10);
        system.Collect();
        system.Still = ["dc2", "dc3"];
        system.Run(20);
        Assert.Equal([("dc2", null, 0), ("dc3", null, 1)], Summarize());
        Assert.Equal(8, HistoryPage.Of(system.Archive).Datacenters[1].RequestsPerSecond[1]);

        // The first process of dc2 never ends its note on dc3. That must not swallow the next outage.
        system.Start("dc2");
        system.Start("dc3");
        system.Still = [];
        var back = system.NowMs + 250;
        system.Run(5);
        system.Still = ["dc3"];
        system.Run(5);
        Assert.Equal([("dc3", null, 0), ("dc2", back, 0), ("dc3", back, 1)], Summarize());

        IEnumerable<(string, long?, int)> Summarize() =>
            system.Collect().Incidents.Select(static one => (one.Datacenter, one.Back, one.ShardsElected));
    }

    [Theory]
    [InlineData(11, 14, 11)]
    [InlineData(1000, 1000, 1000)]
    public void A_shard_that_elects_again_counts_once(int led, int all, int counted)
    {
        system.Archive.LearnShardCount(all);
        system.Still = ["dc1"];
        foreach (var winner in "dc2 dc2 dc3".Split(' '))
        {
            system.Run(2);
            for (var i = 0; i < 2 * led; i++)
            {
                system.Of[winner].NoteElection(new("orders", i % led), "dc1");
            }
        }

        var incident = Assert.Single(system.Collect().Incidents);
        Assert.Equal(counted, incident.ShardsElected);
        Assert.Equal($"{counted} shards that dc1 led got a leader in dc2, dc3", incident.Timeline[1].Text);
    }

    [Fact]
    public void Elections_without_names_count_no_more_shards_than_there_are()
    {
        HistoryNote note = new(NoteKind.Elections, system.NowMs, system.NowMs, "dc1") { Number = 1, Version = 1, Count = 22 };
        system.Archive.Add("dc2", new("old", new(Guid.NewGuid(), 1, 0), [note], []));
        system.Archive.LearnShardCount(14);
        Assert.Equal("dc2 leads 14 shards that dc1 led", system.Collect().Others[0].Text);
    }

    [Theory]
    [InlineData(15, 2, false, false)]
    [InlineData(15, 2, true, true)]
    [InlineData(15, 20, false, true)]
    [InlineData(300, 2, false, true)]
    public void Those_who_recover_do_not_blame_the_survivor_for_a_hiccup(int secondsBack, int seconds, bool standsStill, bool isBlamed)
    {
        system.Still = ["dc2", "dc3"];
        system.Run(80);
        Array.ForEach(system.Still, system.Start);
        system.Still = [];
        system.Run(secondsBack);
        (system.Still, system.IsCut) = (standsStill ? ["dc1"] : [], static (_, to) => to == "dc1");
        system.Run(seconds);
        (system.Still, system.IsCut) = ([], static (_, _) => false);
        system.Run(1);
        Assert.Equal(isBlamed ? "dc1 dc2 dc3" : "dc2 dc3", string.Join(' ', system.Collect().Incidents.Select(one => one.Datacenter)));
    }

    [Fact]
    public void A_silence_that_only_a_killed_silo_has_noted_ends()
    {
        system.IsCut = static (from, to) => (from, to) == ("dc2", "dc3");
        system.Run(5);
        Assert.Null(Assert.Single(system.Collect().Incidents).Back);
        system.IsCut = static (_, _) => false;
        system.Start("dc2");
        system.Run(11);
        Assert.NotNull(Assert.Single(system.Collect().Incidents).Back);
    }

    [Fact]
    public void Nobody_waits_for_a_datacenter_that_was_removed()
    {
        system.Still = ["dc3"];
        system.Run(5);
        system.Of["dc1"].Forget(static party => party.Datacenter == "dc3");
        Assert.Equal(
            "datacenter dc3 has left, and is not needed any more", Assert.Single(system.Collect().Incidents).Timeline[^1].Text);
    }

    [Fact]
    public void An_answer_that_comes_twice_counts_once()
    {
        var answer = system.Of["dc1"].Since([]);
        system.Archive.Add("dc1", answer);
        system.Archive.Add("dc1", answer);
        system.Run(5);
        system.Collect();
        Assert.Equal(12, HistoryPage.Of(system.Archive).ReadsPerSecond[1]);
        Assert.Empty(system.Of["dc1"].Since(system.Archive.MarksOf("dc1")).Steps);
    }

    /// <param name="secondsBetween">With none the elections share a note. With more than one, each has its own.</param>
    /// <param name="isWatched">False: the silo alone must keep the incident.</param>
    [Theory]
    [InlineData(0, false)]
    [InlineData(1.25, false)]
    [InlineData(1.25, true)]
    public void A_storm_of_elections_does_not_push_the_incident_out(double secondsBetween, bool isWatched)
    {
        var at = system.Pause();
        for (var i = 0; i < 10_000; i++)
        {
            system.Run(secondsBetween);
            system.Of["dc1"].NoteElection(new("orders", i), i % 2 == 0 ? "dc2" : "dc3");
            if (isWatched && i % 100 == 0)
            {
                system.Archive.Add("dc1", system.Of["dc1"].Since(system.Archive.MarksOf("dc1")));
            }
        }

        var story = system.Collect();
        var incident = Assert.Single(story.Incidents);
        Assert.Equal(
            (at, at + 500, at + 750, at + 23_000),
            (incident.LastHeard, incident.Elected, incident.FirstCommit, incident.CaughtUp));
        Assert.Subset(story.ListEvents(50).ToHashSet(), incident.Timeline.ToHashSet());
        Assert.InRange(system.Of["dc1"].Since([]).Notes.Length, 1, SiloJournal.MaxNotes);
    }

    [Fact]
    public void Who_is_back_has_caught_up_when_it_follows_the_present_leaders_and_lacks_nothing()
    {
        system.Pause();
        var incident = Assert.Single(system.Collect().Incidents);
        var later = new Pictures { At = system.GetUtcNow() };

        // The followers have applied 98 of 100 entries. A leader lacks none.
        var whole = later with { Leader = "dc3" };
        Assert.True(incident.HasCaughtUp(whole.Take()));
        Assert.False(incident.HasCaughtUp((whole with { At = Pictures.Noon }).Take()));
        Assert.False(incident.HasCaughtUp((whole with { Stopped = ["orders/1@dc3"] }).Take()));
        Assert.False(incident.HasCaughtUp((whole with { Leader = null }).Take()));
        Assert.False(incident.HasCaughtUp(later.Take()));
        Assert.False(incident.HasCaughtUp(later.Take().After(later.Take())));
    }
}
