using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Access.Gateway;

namespace MultiDc.Server.Tests.Access.Gateway;

public sealed class ReceiveBudgetTests
{
    private const int Step = ReceiveBudget.StepBytes;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider time = new();
    private readonly ReceiveBudget budget;
    private readonly List<string> aborted = [];

    public ReceiveBudgetTests() => budget = new(10 * Step, time);

    [Fact]
    public void One_message_may_be_larger_than_the_budget_and_holds_up_no_other()
    {
        Assert.True(Begin("huge").GrowAsync(1000 * Step, default).IsCompleted);
        Assert.True(Begin("other").GrowAsync(Step, default).IsCompleted);
    }

    [Fact]
    public async Task Waiting_messages_continue_in_order()
    {
        var (oldest, full) = (Begin("oldest"), Begin("full"));
        await full.GrowAsync(10 * Step, default);
        var shares = Enumerable.Range(0, 5).Select(i => Begin($"{i}")).ToArray();
        var waiting = shares.Select(static share => share.GrowAsync(10 * Step, default)).ToArray();
        await oldest.GrowAsync(Step, default).WaitAsync(Patience);

        full.Dispose();
        for (var i = 0; i < shares.Length; i++)
        {
            await waiting[i].WaitAsync(Patience);
            Assert.All(shares.Skip(i + 1), static later => Assert.Equal(0, later.Bytes));
            shares[i].Dispose();
        }

        Assert.Empty(aborted);
        Assert.Equal(Step, budget.TakenBytes);
    }

    [Fact]
    public async Task A_message_loses_its_connection_only_if_it_makes_no_progress_while_another_waits()
    {
        var (slow, stalled) = (Begin("slow"), Begin("stalled"));
        await stalled.GrowAsync(10 * Step, default);
        for (var i = 1; i <= 10; i++)
        {
            time.Advance(ReceiveBudget.Patience / 2);
            await slow.GrowAsync(i * Step, default);
        }

        Assert.Empty(aborted);
        await Begin("waiting").GrowAsync(Step, default).WaitAsync(Patience);
        Assert.Equal(["stalled"], aborted);
    }

    private ReceiveBudget.Share Begin(string name) => budget.Begin(() => aborted.Add(name));
}
