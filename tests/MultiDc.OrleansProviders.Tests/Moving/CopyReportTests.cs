using Orleans.Storage;
using Orleans.Transactions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Moving;

[Trait("Tier", "quick")]
public sealed class CopyReportTests : ProviderTests
{
    private static readonly GrainId Bob = GrainId.Create("cart", "bob");

    private readonly HomemadeStorage former = new();
    private readonly IServiceProvider services;

    public CopyReportTests()
    {
        former.Put<List<string>>("cart", Ada, ["tea"]);
        services = Silo(
            silo => silo
                .AddMultiDcGrainStorageAsDefault(static o => (o.CopyFrom, o.GrainStorageSerializer) = ("former", new PlainJson()))
                .AddMultiDcGrainStorage("other", static options => options.CopyFrom = "former")
                .AddMultiDcGrainStorage("PubSubStore")
                .Services.AddKeyedSingleton<IGrainStorage>("former", former),
            "MultiDc:Application=shop");
    }

    [Fact]
    public async Task A_dry_run_writes_nothing_and_says_what_the_copy_then_does()
    {
        former.Put<List<string>>("cart", Bob, [new('x', 16 << 20)]);
        GrainStateId[] states = [new(Bob), new(Ada), new(GrainId.Create("cart", "eve"))];
        var check = await CopyAsync(dryRun: true, states);
        Assert.Equal(new(Copied: 1, Skipped: 0, NotInSource: 1), check.Counts);
        Assert.Matches("^cart/bob/cart: .*16777220 bytes", Assert.Single(check.Failures).ToString());
        Assert.Empty(await KeysAsync());

        var report = await CopyAsync(dryRun: false, states);
        Assert.Equal(check.ToString(), report.ToString().Replace("1 copied", "1 would be copied", StringComparison.Ordinal));
        Assert.Contains("ServiceId", report.ToString());

        former.Put<List<string>>("cart", Bob, [new('x', 1_100_000)]);
        Assert.Equal(new(1, 0, 0), (await CopyAsync(dryRun: false, report.Failures[0].State)).Counts);
        Assert.Equal(new(0, 2, 1), (await CopyAsync(dryRun: true, states)).Counts);
    }

    [Fact]
    public async Task A_state_that_the_copy_cannot_reach_is_a_failure_with_its_remedy()
    {
        (string Grain, string? Name, string Remedy)[] cases =
        [
            ("gone/ada", null, "no grain class of the type 'gone'"),
            ("cart/ada", "made at run time", "CopyGrainStateToMultiDcAsync"),
            ("pubsubrendezvous/events/null/news", null, "'PubSubStore' is not a MultiDc storage with CopyFrom"),
            ("twin/ada", null, "another Application"),
        ];
        foreach (var (grain, name, remedy) in cases)
        {
            var report = await CopyAsync(dryRun: false, new GrainStateId(GrainId.Parse(grain), name));
            Assert.Equal(new(0, 0, 0), report.Counts);
            Assert.Contains(remedy, report.ToString());
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_source_that_has_none_of_the_states_is_a_failure(bool dryRun) =>
        Assert.Contains("ServiceId", Assert.Single((await CopyAsync(dryRun, new GrainStateId(Bob))).Failures).ToString());

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_state_that_was_created_without_a_copy_fails_until_it_is_repaired(bool takesFormer)
    {
        await services.Storage().WriteStateAsync("cart", Ada, new GrainState<List<string>>(["milk"]));
        foreach (var dryRun in (bool[])[true, false, false])
        {
            var failure = Assert.Single((await CopyAsync(dryRun, new GrainStateId(Ada))).Failures);
            Assert.Matches("'shop/state/{cart/ada}/cart'.*'shop/copied/{cart/ada}/cart'", failure.ToString());
        }

        var keyspace = services.GetRequiredService<IMultiDcClient>().Keyspace("default");
        await keyspace.BatchAsync(
            [], [takesFormer ? Do.Delete("shop/state/{cart/ada}/cart") : Do.PutBytes("shop/copied/{cart/ada}/cart", "1:"u8.ToArray())]);
        Assert.Empty((await CopyAsync(dryRun: false, new GrainStateId(Ada))).Failures);
        var state = new GrainState<List<string>>();
        await services.Storage().ReadStateAsync("cart", Ada, state);
        Assert.Equal(takesFormer ? "tea" : "milk", Assert.Single(state.State!));
    }

    [Theory]
    [InlineData(0, false, 1)]
    [InlineData(1, false, 0)]
    [InlineData(0, true, 0)]
    public async Task Only_a_transactional_record_without_commits_and_prepares_is_replaced(int commits, bool isPrepared, int copied)
    {
        var grain = GrainId.Create("savings", "ada");
        former.Put("deposit", grain, new { CommittedSequenceId = 7 });
        TransactionalStateRecord<Deposit> record = new() { CommittedSequenceId = commits, PendingStates = isPrepared ? [new()] : [] };
        await services.Storage().WriteStateAsync("deposit", grain, new GrainState<TransactionalStateRecord<Deposit>>(record));
        foreach (var dryRun in (bool[])[true, false])
        {
            var report = await CopyAsync(dryRun, new GrainStateId(grain));
            Assert.Equal(new(copied, 0, 0), report.Counts);
            Assert.Equal(copied == 0, report.ToString().Contains("without a copy", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task The_copy_ends_if_MultiDc_is_away()
    {
        Faults.IsUnavailable = true;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => CopyAsync(dryRun: false, new(Ada), new(Bob)));
    }

    [Fact]
    public async Task A_silo_names_the_storage_and_the_reminder_service_that_a_move_lacks()
    {
        services.GetServices<IConfigurationValidator>().OfType<OrleansProviders.Hosting.CopyGapWarning>().Single().ValidateConfiguration();
        Assert.Contains("PubSubStore", Assert.Single(Log.Of(6343)));
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => services.CopyRemindersToMultiDcAsync());
        Assert.Contains("Add the former reminder service", refusal.Message);
    }

    private Task<GrainStateCopyReport> CopyAsync(bool dryRun, params GrainStateId[] states) =>
        services.CopyGrainsToMultiDcAsync(states.ToAsyncEnumerable(), dryRun);
}
