using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>The rules for unreachable silos, in two clusters with one silo each. The simulator covers the other topologies.</summary>
[Trait("Tier", "quick")]
public sealed class WithdrawalTests
{
    private static readonly SiloRecord Eu = new("1", "eu", "a", "a", "a");
    private static readonly SiloRecord Us = new("2", "us", "b", "b", "b");

    private LinkState eu = new(TimeSpan.FromSeconds(30));
    private LinkState us = new(TimeSpan.FromSeconds(30));

    [Fact]
    public void Short_interruptions_cause_no_withdrawal()
    {
        for (var i = 0; i < 20; i++)
        {
            Run(seconds: 6, unreachable: Eu);
            Run(seconds: 1);
            Assert.False(eu.IsWithdrawn);
        }
    }

    [Fact]
    public void Each_relapse_doubles_the_probation_until_the_silo_has_been_stable_for_long()
    {
        Array.ForEach([30, 60, 120, 120], RequireProbation);
        Run(seconds: 600);
        RequireProbation(30);

        void RequireProbation(int seconds)
        {
            Run(seconds: 8, unreachable: Eu);
            Run(seconds - 1);
            Assert.True(eu.IsWithdrawn);
            Run(seconds: 2);
            Assert.False(eu.IsWithdrawn);
        }
    }

    [Fact]
    public void A_silo_returns_early_if_the_fault_moves_to_the_only_other_cluster()
    {
        Run(seconds: 8, unreachable: Eu);
        Run(seconds: 9, unreachable: Us);
        Assert.False(eu.IsWithdrawn);
        Assert.True(us.IsWithdrawn);
    }

    [Theory]
    [InlineData("cart", null, "us")]
    [InlineData("cart", "us", "eu")]
    [InlineData("only-in-eu", null, "eu")]
    public void A_withdrawn_silo_keeps_the_grains_that_no_other_can_take(string type, string? drained, string expected)
    {
        Run(seconds: 8, unreachable: Eu);
        var view = ViewWith(drained is null ? [] : [drained]);
        var state = new SiloState("eu", "a", static _ => "eu") { View = view }.WithLease(Eu, view);
        var grain = GrainId.Create(type, "ann");
        Assert.Equal(expected, ClusterPlacement.Choose(state, grain));
        Assert.Equal(expected == "eu", ClaimRules.Admit(state, grain, isInvited: true) is Admission.WithClaim);
    }

    [Fact]
    public void A_restored_report_keeps_a_new_silo_withdrawn_only_until_it_is_reached()
    {
        Dictionary<string, SiloReport> restored = new() { ["0"] = new(0, 0, null) { Links = new([], [], "eu") } };
        eu = eu.Start(new(GlobalSettings.Default, 0, [Eu], restored), Eu);
        Assert.True(eu.IsWithdrawn);
        Run(seconds: 1);
        Assert.False(eu.IsWithdrawn);
    }

    [Theory]
    [InlineData("01")]
    [InlineData("010237")]
    [InlineData("070137")]
    public void A_truncated_or_nested_call_is_not_forwarded(string hex) =>
        Assert.Throws<InvalidDataException>(() => ForwardedCall.Read(Convert.FromHexString(hex)));

    private static SiloReport ReportOf(LinkState state, string[] types) =>
        new(0, 0, null) { Links = state.Report, Classes = new(types, [], [], new Dictionary<string, ushort>()) };

    private ApplicationView ViewWith(string[] drained) => new(
        GlobalSettings.Default with { Drained = drained }, 0, [Eu, Us],
        new Dictionary<string, SiloReport> { [Eu.Id] = ReportOf(eu, ["cart", "only-in-eu"]), [Us.Id] = ReportOf(us, ["cart"]) });

    private void Run(int seconds, SiloRecord? unreachable = null)
    {
        var answering = new[] { Eu, Us }.Where(silo => silo != unreachable).Select(static silo => silo.Id).ToHashSet();
        for (var passed = TimeSpan.Zero; passed.TotalSeconds < seconds; passed += LinkState.CheckPeriod)
        {
            var view = ViewWith(drained: []);
            eu = eu.AfterCheck(view, Eu, answering);
            us = us.AfterCheck(view, Us, answering);
        }
    }
}
