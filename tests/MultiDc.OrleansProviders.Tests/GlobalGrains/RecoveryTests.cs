using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Adds the cluster east to the world, and lets its reports and its placement fail.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class RecoveryTests(World world) : WorldTests(world), IAsyncLifetime
{
    private string LeaseId => Service<LocalSilo>("east").Lease!.Record.Id;

    private string ReportKey => $"app/global/{{app}}/status/{LeaseId}";

    async Task IAsyncLifetime.InitializeAsync()
    {
        await World.StartAsync("east", configure: static silo => silo.AddPlacementDirector<PreferLocalPlacement, FailingDirector>());
        await World.SettleAsync();
        await UntilReportedAsync("classes");
    }

    Task IAsyncLifetime.DisposeAsync() => World.StopAsync("east");

    [Fact]
    public async Task A_deleted_report_is_written_again()
    {
        await World.Keyspace.DeleteAsync(ReportKey);
        await UntilReportedAsync("classes");
        Assert.Equal("east", (await Tally("us", $"east/{Key}").DescribeAsync()).Silo);
    }

    [Fact]
    public async Task A_silo_keeps_reporting_after_the_answer_to_a_large_report_was_lost()
    {
        var large = new string('x', 70_000);
        World.OnNextWrite("east", "app/global/", WriteFault.AnswerLost);
        Service<SiloWarnings>("east").Add(large);
        await UntilReportedAsync(large);
        Service<SiloWarnings>("east").Add(Key);
        await UntilReportedAsync(Key);
    }

    [Fact]
    public async Task A_call_by_a_local_hint_is_retried_if_Orleans_finds_no_silo()
    {
        await Tally("us").AddAsync();
        Service<OwnerHints>("east").Add(Tally("east").GetGrainId(), new(Service<LocalSilo>("east").Lease!.Record, IsLocal: true));
        Assert.Equal(2, await Tally("east").AddAsync());
    }

    private Task UntilReportedAsync(string text) =>
        World.UntilAsync(async () => (await World.Keyspace.GetStringAsync(ReportKey))?.Contains(text) == true);

    private sealed class FailingDirector : IPlacementDirector
    {
        public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context) =>
            $"{target.GrainIdentity.Key}".StartsWith("east/") ? Task.FromResult(context.LocalSilo) : throw new OrleansException("No silo");
    }
}
