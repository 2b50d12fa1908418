using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Transactions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.SharedState;

/// <summary>Orleans' own transactions. A transfer goes from a, which manages it, to b.</summary>
[Trait("Tier", "cluster"), Collection(nameof(Clusters))]
public sealed class TransactionTests(Clusters clusters)
{
    private static readonly WriteFault Cut = WriteFault.Reject(RejectionReason.Unavailable);

    private readonly string a = $"a{Guid.NewGuid():N}";
    private readonly string b = $"b{Guid.NewGuid():N}";

    [Theory]
    [InlineData("us")]
    [InlineData("twin")]
    public async Task A_cluster_that_reads_during_a_transfer_of_another_is_refused(string other)
    {
        var (transfer, commit) = await TransferUntilCommitAsync();
        var refusal = await Record.ExceptionAsync(Purse(other, b).GetAsync);
        commit.SetResult();
        await transfer;
        Assert.Equal((900, 1100), await BalancesAsync("eu"));
        Assert.Matches($"purse/{b}.*is in use in another cluster.*'eu'", refusal?.ToString());
    }

    [Fact]
    public async Task A_read_holds_the_state_too_and_each_use_holds_it_longer()
    {
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(1000, await Purse("us", a).GetAsync());
            clusters.StoreTime.Advance(TimeSpan.FromSeconds(10));
            Assert.Contains("is in use in another cluster", (await Record.ExceptionAsync(() => TransferAsync("eu")))?.ToString());
        }

        Assert.Equal(1000, await Purse("eu", b).GetAsync());
    }

    [Fact]
    public async Task Another_cluster_takes_over_and_the_paused_one_commits_nothing_when_it_returns()
    {
        var (transfer, commit) = await TransferUntilCommitAsync();
        await EndHoldsAsync();
        Assert.Equal(1000, await BalanceAsync("us", b));
        commit.SetResult();
        await Assert.ThrowsAnyAsync<OrleansTransactionException>(() => transfer);
        await TransferAsync("us");
        Assert.Equal((900, 1100), await BalancesAsync("us"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1_100_000)]
    public async Task A_commit_without_an_answer_does_not_land_after_the_other_grain_has_aborted(int noteLength)
    {
        await WakeAsync("eu");
        if (noteLength > 0)
        {
            await Purse("eu", a).AddAsync(0, noteLength);
        }

        Func<Task<WriteResult>>? late = null;
        clusters.OnWrite("eu", a, number => number > 0 ? null : WriteFault.Custom(send =>
        {
            late = send;
            return Task.FromResult<WriteResult>(new Unknown("late"));
        }));
        await Assert.ThrowsAnyAsync<OrleansTransactionException>(() => TransferAsync("eu"));
        Assert.Equal(1000, await BalanceAsync("eu", b));
        await late!();
        Assert.Equal((1000, 1000), await BalancesAsync("eu"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_activation_from_before_a_failover_decides_nothing_after_the_way_back(bool isManager)
    {
        await Purse("eu", isManager ? a : b).WakeAsync();
        await EndHoldsAsync();
        await WakeAsync("us");

        // us is lost after the commit, while b is only prepared.
        clusters.OnWrite("us", a, static number => number > 0 ? Cut : null);
        clusters.OnWrite("us", b, static number => number > 0 ? Cut : null);
        await TransferAsync("us");
        await Purse("us", a).SleepAsync();
        await EndHoldsAsync();

        await Purse("eu", isManager ? b : a).WakeAsync();
        await UntilAsync(
            async () => (await StoredAsync(a)).Metadata.CommitRecords.Count == 0 || (await StoredAsync(b)).PendingStates.Count == 0,
            clusters["eu"].Log.Warnings);
        Assert.Equal((900, 1100), await BalancesAsync("eu"));
    }

    [Fact]
    public async Task A_manager_does_not_commit_after_it_has_answered_a_ping_with_an_abort()
    {
        var pinged = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        clusters.Filters[a] = async call =>
        {
            if (call.MethodName is OrleansTransactions.PrepareAndCommit)
            {
                await pinged.Task;
            }

            await call.Invoke();
            if (call.MethodName is OrleansTransactions.Ping)
            {
                pinged.TrySetResult();
            }
        };
        var failure = await Record.ExceptionAsync(() => TransferAsync("eu"));
        Assert.Equal((1000, 1000), await BalancesAsync("eu"));
        Assert.IsType<OrleansBrokenTransactionLockException>(failure);
    }

    [Fact]
    public async Task Breaking_the_lock_aborts_a_commit_that_has_arrived_but_is_not_queued_yet()
    {
        // Orleans queues the commit in a later turn.
        clusters.Filters[a] = static call => call.MethodName is OrleansTransactions.PrepareAndCommit
            ? Task.WhenAll(call.Invoke(), OrleansTransactions.BreakLockAsync(call))
            : call.Invoke();
        await Assert.ThrowsAsync<OrleansBrokenTransactionLockException>(() => TransferAsync("eu"));
        Assert.Equal((1000, 1000), await BalancesAsync("eu"));
    }

    [Fact]
    public async Task A_ping_does_not_abort_a_commit_that_is_being_stored()
    {
        var (transfer, commit) = await TransferUntilCommitAsync();
        clusters.Filters[a] = async call =>
        {
            await call.Invoke();
            if (call.MethodName is OrleansTransactions.Ping)
            {
                commit.TrySetResult();
            }
        };
        await transfer;
        Assert.Equal((900, 1100), await BalancesAsync("eu"));
    }

    [Fact]
    public async Task An_idle_activation_does_not_judge_by_a_state_that_another_cluster_has_changed()
    {
        await WakeAsync("eu");
        await EndHoldsAsync();
        await Purse("us", a).AddAsync(500);
        await EndHoldsAsync();
        clusters.SiloTime.Advance(TimeSpan.FromSeconds(15));
        Assert.Contains("Retry the call", (await Record.ExceptionAsync(() => Purse("eu", a).AddAsync(-1200)))?.ToString());
        await Purse("eu", a).AddAsync(-1200);
        Assert.Equal((300, 1000), (await Purse("eu", a).GetAsync(), await Purse("eu", b).GetAsync()));
    }

    [Fact]
    public async Task A_deactivated_grain_is_free_at_once()
    {
        await Purse("eu", a).AddAsync(1);
        await Purse("eu", a).SleepAsync();
        await UntilAsync(async () => !await IsHeldAsync(a), clusters["eu"].Log.Warnings);
        Assert.Equal(1001, await Purse("us", a).GetAsync());
    }

    [Theory]
    [InlineData("another silo of the cluster")]
    [InlineData("this silo before a restart")]
    public async Task The_own_cluster_does_not_wait_for(string holder)
    {
        var own = clusters["eu"].Services.GetRequiredService<ILocalSiloDetails>();
        var silo = holder.StartsWith("another") ? clusters["eu2"].Address : SiloAddress.New(own.SiloAddress.Endpoint, 7);
        string ValueOf(SiloAddress one) => $$"""1:{"cluster":"eu","silo":"{{one.ToParsableString()}}","host":"{{own.DnsHostName}}"}""";
        await clusters.Keyspace.PutAsync(HolderKey(a), ValueOf(silo));
        Assert.Equal(ValueOf(await Purse("eu", a).WakeAsync()), await clusters.Keyspace.GetStringAsync(HolderKey(a)));
    }

    [Fact]
    public async Task A_balance_of_zero_does_not_return_to_its_initial_value()
    {
        await Purse("us", a).AddAsync(-1000);
        await Purse("us", a).SleepAsync();
        Assert.Equal(0, await BalanceAsync("eu", a));
    }

    [Fact]
    public async Task The_caller_learns_that_the_state_of_a_participant_is_too_large()
    {
        var exception = await Assert.ThrowsAnyAsync<OrleansTransactionException>(() => TransferAsync("us", 16_800_000));
        Assert.Matches($@"purse/{b} has at least \d+ bytes; at most 16777216", exception.ToString());
        Assert.Equal((1000, 1000), await BalancesAsync("us"));
    }

    [Fact, Trait("Tier", "long")]
    public async Task Fifty_transfers_are_whole_or_absent_although_no_hold_lasts()
    {
        for (var i = 0; i < 5; i++)
        {
            await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => new TransactionTests(clusters).RaceAsync()));
        }
    }

    private static string HolderKey(string key) => $"bank/state/{{purse/{key}}}/coins/holder";

    private async Task RaceAsync()
    {
        Assert.Equal(1000, await Purse("us", a).GetAsync());
        await EndHoldsAsync();
        var (transfer, commit) = await TransferUntilCommitAsync();
        await EndHoldsAsync();
        var reading = Record.ExceptionAsync(Purse("us", b).GetAsync);
        await Task.WhenAny(reading, Task.Delay(b[^1] % 16 * 3));
        commit.SetResult();
        var isAcknowledged = await Record.ExceptionAsync(() => transfer) is null;
        await UntilAsync(
            async () =>
            {
                clusters.StoreTime.Advance(TimeSpan.FromSeconds(17));
                return (await StoredAsync(b)).PendingStates.Count == 0;
            },
            clusters["us"].Log.Warnings);
        var stored = ((await StoredAsync(a)).CommittedState.Count, (await StoredAsync(b)).CommittedState.Count);
        Assert.Equal(isAcknowledged ? (900, 1100) : (1000, 1000), stored);
    }

    private IPurseGrain Purse(string silo, string key) => clusters[silo].Grains.GetGrain<IPurseGrain>(key);

    private Task WakeAsync(string silo) => Task.WhenAll(Purse(silo, a).WakeAsync(), Purse(silo, b).WakeAsync());

    private Task TransferAsync(string silo, int noteLength = 0) =>
        clusters[silo].Services.GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, async () =>
        {
            await Purse(silo, a).AddAsync(-100);
            await Purse(silo, b).AddAsync(100, noteLength);
        });

    private async Task<(Task Transfer, TaskCompletionSource Commit)> TransferUntilCommitAsync()
    {
        await WakeAsync("eu");
        TaskCompletionSource reached = new(TaskCreationOptions.RunContinuationsAsynchronously), commit = new();
        clusters.OnWrite("eu", a, number => number > 0 ? null : WriteFault.Custom(async send =>
        {
            reached.SetResult();
            await commit.Task;
            return await send();
        }));
        var transfer = TransferAsync("eu");
        await await Task.WhenAny(reached.Task, transfer);
        Assert.Single((await StoredAsync(b)).PendingStates);
        return (transfer, commit);
    }

    private async Task<bool> IsHeldAsync(string key) => await clusters.Keyspace.GetEntryAsync(HolderKey(key)) is not null;

    private Task EndHoldsAsync() => UntilAsync(
        async () =>
        {
            clusters.StoreTime.Advance(TimeSpan.FromSeconds(17));
            return !await IsHeldAsync(a) && !await IsHeldAsync(b);
        },
        static () => "a state is still held");

    private async Task<TransactionalStateRecord<Coins>> StoredAsync(string key)
    {
        var state = new GrainState<TransactionalStateRecord<Coins>>();
        await clusters["twin"].Services.Storage().ReadStateAsync("coins", GrainId.Create("purse", key), state);
        return state.State!;
    }

    private async Task<(int A, int B)> BalancesAsync(string silo) => (await BalanceAsync(silo, a), await BalanceAsync(silo, b));

    // A read aborts together with the transaction before it.
    private async Task<int> BalanceAsync(string silo, string key)
    {
        var (balance, failure) = (0, (Exception?)null);
        await UntilAsync(
            async () => (failure = await Record.ExceptionAsync(async () => balance = await Purse(silo, key).GetAsync())) is null,
            () => $"{failure}");
        return balance;
    }
}
