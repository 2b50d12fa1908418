using System.Net;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Tests.Transport;

/// <summary>Which discovered silos are tried and when, and which answers are accepted.</summary>
public sealed class DiscoveryPlanTests
{
    private readonly DiscoveryPlan plan = new(Seconds(10));

    [Fact]
    public void Configured_addresses_invalid_ports_and_duplicates_are_not_tried()
    {
        plan.Learn([Silo(1), Silo(2), Silo(2), Silo(3) with { Port = 0 }, Silo(4) with { Port = 65_536 }], [Silo(1).Endpoint]);
        Assert.Equal(Silo(2), Assert.Single(plan.TakeDue(Seconds(0))).Silo);
    }

    [Fact]
    public void Four_silos_are_tried_at_a_time_and_untried_ones_come_before_those_that_failed()
    {
        plan.Learn(Enumerable.Range(1, 6).Select(static number => Silo(number)), []);
        var first = plan.TakeDue(Seconds(0));
        Assert.Equal(4, first.Count);
        Assert.Empty(plan.TakeDue(Seconds(1000)));

        plan.NoteFailed(first[0].Slot, Seconds(1000));
        plan.NoteConnected(first[1].Slot, Seconds(1000));
        Assert.Equal([Silo(5), Silo(6)], plan.TakeDue(Seconds(2000)).Select(static due => due.Silo));
    }

    [Fact]
    public void At_most_64_silos_are_used_however_the_list_changes()
    {
        var used = new List<int>();
        foreach (var first in (int[])[1, 101])
        {
            plan.Learn(Enumerable.Range(first, 100).Select(static number => Silo(number)), []);
            while (plan.TakeDue(Seconds(0)) is [_, ..] due)
            {
                foreach (var (slot, _) in due)
                {
                    plan.NoteConnected(slot, Seconds(0));
                    used.Add(slot);
                }
            }
        }

        Assert.Equal(Enumerable.Range(0, 64), used);
    }

    [Fact]
    public void The_pause_for_an_unreachable_silo_doubles_up_to_ten_minutes_although_it_is_listed_again()
    {
        var tried = new List<int>();
        for (var second = 0; second < 2000; second++)
        {
            plan.Learn([Silo(1)], []);
            foreach (var (slot, _) in plan.TakeDue(Seconds(second)))
            {
                tried.Add(second);
                plan.NoteFailed(slot, Seconds(second));
            }
        }

        Assert.Equal([0, 10, 30, 70, 150, 310, 630, 1230, 1830], tried);
    }

    [Theory]
    [InlineData(599, 20)]
    [InlineData(600, 10)]
    public void Only_a_lasting_connection_resets_the_pause(int lasted, int pause)
    {
        plan.Learn([Silo(1)], []);
        plan.NoteFailed(plan.TakeDue(Seconds(0))[0].Slot, Seconds(0));
        var slot = plan.TakeDue(Seconds(10))[0].Slot;
        plan.NoteConnected(slot, Seconds(10));
        plan.NoteFailed(slot, Seconds(10 + lasted));

        Assert.Empty(plan.TakeDue(Seconds(10 + lasted + pause - 1)));
        Assert.Single(plan.TakeDue(Seconds(10 + lasted + pause)));
    }

    [Fact]
    public void A_restarted_silo_is_tried_at_once_and_its_predecessor_is_forgotten()
    {
        plan.Learn([Silo(1)], []);
        plan.NoteFailed(plan.TakeDue(Seconds(0))[0].Slot, Seconds(0));
        plan.Learn([Silo(1, generation: 2)], []);

        Assert.Equal(Silo(1, generation: 2), Assert.Single(plan.TakeDue(Seconds(1))).Silo);
        Assert.Empty(plan.TakeDue(Seconds(1000)));
    }

    [Theory]
    [InlineData(1, 1, 7, 7UL, true, nameof(Answerer.ExpectedSilo))]
    [InlineData(1, 1, 0, 7UL, true, nameof(Answerer.ExpectedSilo))]
    [InlineData(1, 1, 7, 0UL, true, nameof(Answerer.ExpectedSilo))]
    [InlineData(2, 1, 7, 7UL, true, nameof(Answerer.OtherSilo))]
    [InlineData(1, 2, 7, 7UL, true, nameof(Answerer.OtherSilo))]
    [InlineData(1, 1, 7, 8UL, true, nameof(Answerer.OtherSystem))]
    [InlineData(1, 1, 0, null, true, nameof(Answerer.OtherSystem))]
    [InlineData(1, 1, 7, 7UL, false, nameof(Answerer.OtherKeyOrDatacenter))]
    public void Only_the_listed_process_of_this_system_with_the_key_is_accepted(
        int number, int generation, ulong own, ulong? identity, bool hasProof, string expected) =>
        Assert.Equal(expected, $"{DiscoveryPlan.Judge(Silo(1).Silo, Silo(number, generation).Silo, own, identity, hasProof)}");

    private static TimeSpan Seconds(int count) => TimeSpan.FromSeconds(count);

    private static SiloGateway Silo(int number, int generation = 1) =>
        new(SiloAddress.New(new IPAddress([127, 0, 0, (byte)number]), 11_111, generation), 30_000);
}
