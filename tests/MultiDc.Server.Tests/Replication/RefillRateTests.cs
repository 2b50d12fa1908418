using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

public sealed class RefillRateTests : IDisposable
{
    private const long Chunk = 256 * 1024;
    private readonly FakeTimeProvider time = new();
    private readonly ReplicaMetrics metrics = new(null);

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public void The_rate_holds_however_late_timers_are_and_all_snapshots_get_the_same_share(int stepMs)
    {
        const int Rate = 20_000_000;
        using var rate = new RefillRate(Rate, time, metrics);
        var sent = new long[5];
        var turns = sent.Select(_ => rate.WaitAsync(Chunk, CancellationToken.None)).ToArray();
        var next = 0;
        for (var passed = 0; passed < 10_000; passed += stepMs)
        {
            time.Advance(TimeSpan.FromMilliseconds(stepMs));
            for (; turns.Any(static turn => turn.IsCompleted); next = (next + 1) % turns.Length)
            {
                if (turns[next].IsCompleted)
                {
                    sent[next] += Chunk;
                    turns[next] = rate.WaitAsync(Chunk, CancellationToken.None);
                }
            }
        }

        Assert.InRange(sent.Sum(), 0.99 * 10 * Rate, 1.02 * 10 * Rate);
        Assert.InRange(sent.Max() - sent.Min(), 0, Chunk);
    }

    [Fact]
    public void A_pause_saves_little()
    {
        using var rate = new RefillRate(100 * Chunk, time, metrics);
        time.Advance(TimeSpan.FromHours(1));
        var most = (int)(100 * RefillRate.MaxSaved.TotalSeconds) + 1;
        Assert.All(Enumerable.Range(0, most), _ => Assert.True(rate.WaitAsync(Chunk, CancellationToken.None).IsCompleted));
        Assert.False(rate.WaitAsync(Chunk, CancellationToken.None).IsCompleted);
    }

    [Fact]
    public void A_rate_that_was_very_low_delays_nobody_after_it_was_raised()
    {
        using var rate = new RefillRate(1, time, metrics);
        Assert.True(rate.WaitAsync(Chunk, CancellationToken.None).IsCompleted);
        var turn = rate.WaitAsync(Chunk, CancellationToken.None);
        time.Advance(TimeSpan.FromHours(1));
        Assert.False(turn.IsCompleted);
        rate.BytesPerSecond = 1000 * Chunk;
        time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(turn.IsCompletedSuccessfully);

        // A lower one applies to those that wait, too.
        turn = rate.WaitAsync(Chunk, CancellationToken.None);
        rate.BytesPerSecond = Chunk;
        time.Advance(TimeSpan.FromMilliseconds(900));
        Assert.False(turn.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(101));
        Assert.True(turn.IsCompleted);
    }

    [Fact]
    public void Who_gives_up_stops_waiting_at_once_and_takes_nothing_from_others()
    {
        using var rate = new RefillRate(Chunk, time, metrics);
        using var givingUp = new CancellationTokenSource();
        Assert.True(rate.WaitAsync(Chunk, CancellationToken.None).IsCompleted);
        var givenUp = rate.WaitAsync(1000 * Chunk, givingUp.Token);
        var next = rate.WaitAsync(Chunk, CancellationToken.None);
        givingUp.Cancel();
        Assert.True(givenUp.IsCanceled);
        Assert.False(next.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(next.IsCompletedSuccessfully);
        Assert.True(rate.WaitAsync(Chunk, givingUp.Token).IsCanceled);
    }

    [Fact]
    public void Who_passes_without_waiting_is_paid_for_by_the_others()
    {
        using var rate = new RefillRate(Chunk, time, metrics);
        rate.Pass(2 * Chunk);
        var turn = rate.WaitAsync(Chunk, CancellationToken.None);
        time.Advance(TimeSpan.FromSeconds(1.9));
        Assert.False(turn.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.1));
        Assert.True(turn.IsCompleted);
    }

    public void Dispose() => metrics.Dispose();
}
