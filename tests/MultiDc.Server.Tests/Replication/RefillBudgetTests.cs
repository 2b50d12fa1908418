using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

public sealed class RefillBudgetTests
{
    [Fact]
    public void A_few_snapshots_travel_to_a_datacenter_at_a_time()
    {
        using var metrics = new ReplicaMetrics(null);
        var budget = new RefillBudget(0, metrics);
        Assert.All(Enumerable.Range(0, RefillBudget.StreamsAtOnce), _ => Assert.True(budget.TryBeginStream(new("a"))));
        Assert.False(budget.TryBeginStream(new("a")));
        Assert.True(budget.TryBeginStream(new("b")));
        budget.EndStream(new("a"));
        Assert.True(budget.TryBeginStream(new("a")));
        Assert.False(budget.TryBeginStream(new("a")));
    }

    [Fact]
    public async Task Whoever_gave_its_place_back_gets_the_next_that_is_free()
    {
        using var metrics = new ReplicaMetrics(null);
        var budget = new RefillBudget(0, metrics);
        Assert.All(Enumerable.Range(0, RefillBudget.StreamsAtOnce), _ => Assert.True(budget.TryBeginStream(new("a"))));
        using var givenUp = new CancellationTokenSource();
        var first = budget.ResumeStreamAsync(new("a"), givenUp.Token);
        var second = budget.ResumeStreamAsync(new("a"), CancellationToken.None);
        await givenUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.False(second.IsCompleted);
        budget.EndStream(new("a"));
        await second;
        Assert.False(budget.TryBeginStream(new("a")));
        budget.EndStream(new("a"));
        Assert.True(budget.TryBeginStream(new("a")));
    }

    [Fact]
    public void Silent_ones_let_others_travel_but_not_without_end()
    {
        using var metrics = new ReplicaMetrics(null);
        var budget = new RefillBudget(0, metrics);
        for (var begun = 0; begun < RefillBudget.OpenStreams; begun++)
        {
            Assert.True(budget.TryBeginStream(new("a")));
            budget.PauseStream(new("a"));
        }

        Assert.False(budget.TryBeginStream(new("a")));
        Assert.True(budget.TryBeginStream(new("b")));
        budget.EndStream(new("a"), isTravelling: false);
        Assert.True(budget.TryBeginStream(new("a")));
    }

    [Fact]
    public void Logs_are_kept_within_the_bound_and_one_that_may_not_grow_keeps_what_it_has()
    {
        using var kept = new CountedMeter("multidc.replica.refills.log");
        using var metrics = new ReplicaMetrics(kept.Factory);
        var budget = new RefillBudget(100, metrics);
        var (one, other) = (0L, 0L);
        Assert.True(budget.TryHold(ref one, 60));
        Assert.True(budget.TryHold(ref other, 40));
        Assert.False(budget.TryHold(ref other, 41));
        Assert.Equal((60, 40, 100), (one, other, kept.Sum));
        Assert.True(budget.TryHold(ref one, 0));
        Assert.True(budget.TryHold(ref other, 100));
        Assert.Equal(100, kept.Sum);
    }
}
