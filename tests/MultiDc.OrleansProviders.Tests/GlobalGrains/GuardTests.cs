using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Tests.SharedState;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class GuardTests(World world) : WorldTests(world)
{
    [Fact]
    public async Task First_calls_from_all_sides_meet_one_activation()
    {
        string[] callers = ["eu", "eu2", "us", "asia", "client"];
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async number =>
        {
            var results = await Task.WhenAll(callers.Select(caller => Tally(caller, Key + number).AddAsync()));
            Assert.Equal([1, 2, 3, 4, 5], results.Order());
            Assert.Equal(1, World.Notes[Key + number, "activated"]);
        }));
    }

    [Fact]
    public async Task State_is_read_after_the_claim()
    {
        var (claim, read) = (Delay("us", ClaimKey), Tally("us").GetAsync());
        var arrive = await claim;
        await Tally("asia").AddAsync();
        await SleepAsync("asia");
        await arrive();
        Assert.Equal(1, await read);
    }

    [Theory, InlineData("us"), InlineData("asia")]
    public async Task A_former_owner_gives_no_answer_from_memory(string owner)
    {
        var before = await Tally(owner).DescribeAsync();
        World.Pause(owner);
        Assert.NotEqual(before.Memory, (await Tally(owner).DescribeAsync()).Memory);
    }

    [Theory, InlineData("us"), InlineData("asia")]
    public async Task A_call_that_its_own_silo_has_refused_can_still_be_cancelled(string owner)
    {
        using var cancellation = new CancellationTokenSource();
        await Tally(owner).GetAsync();
        World.Pause(owner);
        var call = Tally(owner).WaitAsync(cancellation.Token);
        await UntilNotedAsync("waits");
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        await UntilNotedAsync("has waited");
    }

    [Fact]
    public async Task A_takeover_reads_the_void_claim_once_and_writes_once()
    {
        await Tally("us").AddAsync();
        World.Pause("us");
        await World.SettleAsync();
        World.Requests.Clear();
        Assert.Equal(1, await Tally("asia").GetAsync());
        Assert.Equal([ClaimKey, ClaimKey, StateKey], World.Requests.Where(key => key.Contains(Key)));
    }

    [Fact]
    public async Task A_call_that_outlasts_the_lease_is_unknown_and_not_repeated()
    {
        var call = Tally("us").WaitAsync(default);
        await UntilNotedAsync("waits");
        World.Pause("us");
        World.Notes.GateOf(Key).SetResult();
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => call);
        Assert.Equal(1, World.Notes[Key, "waits"]);
    }

    [Fact]
    public async Task The_store_refuses_a_write_that_arrives_after_the_next_owner_has_read()
    {
        await Tally("us").AddAsync();
        var (write, call) = (Delay("us", StateKey), Tally("us").AddAsync());
        var arrive = await write;
        World.Pause("us");
        Assert.Equal(1, await Tally("asia").GetAsync());
        await arrive();
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => call);
        Assert.Equal("1:1", await World.Keyspace.GetStringAsync(StateKey));
    }

    [Fact]
    public async Task A_late_commit_tears_no_transaction_and_the_next_owner_waits_for_no_hold()
    {
        await Purse("us", "none").WakeAsync();
        var (commit, transfer) = (Delay("us", $"app/state/{{purse/none%2F{Key}}}"), TransferAsync("eu", "asia", "none", 100));
        var arrive = await commit;
        World.Pause("us");
        Assert.Equal(1000, await Purse("asia", "none").GetAsync());
        await arrive();
        await Assert.ThrowsAnyAsync<Orleans.Transactions.OrleansTransactionException>(() => transfer);
        await World.UntilAsync(async () => await Record.ExceptionAsync(() => TransferAsync("eu", "asia", "none", 1)) is null);
        Assert.Equal((999, 1001), (await Purse("eu", "asia").GetAsync(), await Purse("eu", "none").GetAsync()));
    }

    [Fact]
    public async Task A_tool_writes_only_while_the_grain_has_no_owner()
    {
        var (storage, grain) = (World["eu"].Services.Storage(), GrainId.Create("tally", Key));
        await Tally("us").GetAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("tally", grain, new GrainState<int>(7)));
        await SleepAsync("us");
        await storage.WriteStateAsync("tally", grain, new GrainState<int>(7));
        Assert.Equal(7, await Tally("us").GetAsync());
    }

    [Fact]
    public async Task A_claim_without_an_activation_goes_and_a_late_release_takes_no_other()
    {
        World.OnNextWrite("us", ClaimKey, WriteFault.AnswerLost);
        Assert.Equal(1, await Tally("us").AddAsync());
        var release = Delay("us", ClaimKey, answersUnknown: true);
        await Tally("us").SleepAsync();
        var arrive = await release;
        await World.UntilAsync(() => Service<GlobalActivations>("us").Find(GrainId.Create("tally", Key)) is null);
        Assert.Equal(2, await Tally("asia").AddAsync());
        await arrive();
        Assert.Equal("asia", await OwnerAsync());
    }

    [Fact]
    public async Task A_view_that_lags_ends_no_lease()
    {
        using var lagging = new ApplicationWatch(Service<ApplicationRecords>("eu"), NullLogger<ApplicationWatch>.Instance);
        var owner = Service<LocalSilo>("us").Lease!.Record;
        Assert.Equal(owner, await lagging.FindSiloAsync(owner.Id, default));
        Assert.Null(await lagging.FindSiloAsync("gone", default));
    }

    [Fact]
    public async Task A_journal_whose_unanswered_write_is_fenced_ends()
    {
        IDiaryGrain Diary(string silo) => World[silo].Grains.GetGrain<IDiaryGrain>(Key);
        await Diary("us").CountAsync();
        var former = Service<GlobalActivations>("us").Find(GrainId.Create("logdiary", Key))!.Context;
        World.OnNextWrite("us", $"app/state/{{logdiary/{Key}}}", WriteFault.Custom(_ => Task.Run<WriteResult>(async () =>
        {
            World.Pause("us");
            await World.SettleAsync();
            await Diary("asia").CountAsync();
            return new Unknown("no answer");
        })));
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => Diary("us").AddAsync());
        Assert.Equal(0, await Diary("us").CountAsync());
        await World.UntilAsync(() => former.Deactivated.IsCompleted);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_refusal_from_inside_a_method_does_not_repeat_it(bool isOfGuard)
    {
        var grain = GrainId.Create("tally", Key);
        Exception nested = isOfGuard ? new NotOwnerException(grain, "no") : new GlobalGrainUnavailableException(grain, "no");
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => Tally("us").ThrowAsync(nested));
        Assert.Equal(1, World.Notes[Key, "throws"]);
    }

    [Fact]
    public async Task A_migration_keeps_memory_only_if_nobody_has_owned_the_grain_in_between()
    {
        var before = await Tally("eu").DescribeAsync();
        await Tally("eu").MigrateAsync(World["eu2"].Address);
        await UntilNotedAsync("activated", 2);
        Assert.Equal(("eu2", before.Memory), await Tally("us").DescribeAsync());

        var claim = Delay("eu", ClaimKey);
        await Tally("us").MigrateAsync(World["eu"].Address);
        var arrive = await claim;
        World.Pause("eu2");
        await Tally("us").AddAsync();
        await SleepAsync("us");
        await arrive();
        Assert.Equal(1, await Tally("eu").GetAsync());
    }

    [Fact]
    public async Task The_sweep_deletes_only_claims_whose_lease_is_gone()
    {
        await Task.WhenAll(Tally("us").GetAsync(), Tally("asia", $"{Key}2").GetAsync());
        var lost = Service<LocalSilo>("us").Lease!.Record.Id;
        await World.UntilAsync(async () => (await World.Orders.ReadAsync(default)).Statuses.ContainsKey(lost));
        World.Pause("us");
        await World.SettleAsync();
        Assert.NotNull(await World.Keyspace.GetEntryAsync(ClaimKey));
        foreach (var silo in new[] { "eu", "eu2", "us", "asia" })
        {
            await ActivatorUtilities.CreateInstance<LeaseDuties>(World[silo].Services, Service<LocalSilo>(silo).Lease!)
                .SweepAsync(await World.Orders.ReadAsync(default), default);
        }

        Assert.Equal((null, "asia"), (await World.Keyspace.GetStringAsync(ClaimKey), await OwnerAsync($"{Key}2")));
        Assert.DoesNotContain(lost, (await World.Orders.ReadAsync(default)).Statuses.Keys);
    }
}
