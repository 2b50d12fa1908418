using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Access.Gateway;

namespace MultiDc.Server.Tests.Access.Gateway;

public sealed class ReceiveBudgetTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider time = new();
    private readonly ReceiveBudget budget;
    private readonly List<string> aborted = [];

    public ReceiveBudgetTests() => budget = new(100, time);

    [Fact]
    public async Task A_message_waits_until_another_has_arrived()
    {
        var first = await TakeAsync("first", 1000);
        var second = TakeAsync("second", 1);
        Assert.False(second.IsCompleted);

        first.Dispose();
        time.Advance(TimeSpan.FromSeconds(1));

        await second.WaitAsync(Patience);
        Assert.Empty(aborted);
    }

    [Fact]
    public async Task A_slow_message_loses_its_connection_only_when_another_needs_its_share()
    {
        await TakeAsync("slow", 60);
        time.Advance(ReceiveBudget.Patience);
        await TakeAsync("second", 60);
        Assert.Empty(aborted);

        await TakeAsync("third", 60).WaitAsync(Patience);
        Assert.Equal(["slow"], aborted);
    }

    private Task<IDisposable> TakeAsync(string name, long bytes) => budget.TakeAsync(bytes, () => aborted.Add(name), default).AsTask();
}
