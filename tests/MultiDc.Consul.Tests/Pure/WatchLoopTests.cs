using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Following;

namespace MultiDc.Consul.Tests.Pure;

public sealed class WatchLoopTests
{
    private static readonly WatchBatch Batch = new(new("default", 0), new(1), [], WatchToken.OfShard("default", 1, 0, new(1)));

    private readonly List<string> events = [];

    [Fact]
    public async Task Every_end_of_a_watch_starts_a_new_one_until_the_client_is_disposed_of()
    {
        var behind = new WatchCompactedException(Batch.Shard, Batch.Revision, Batch.Revision);

        await LoopOver(new NoWaiting(), true, Failing(0), Failing(0), Watch(2, behind), Watch(1, null), Failing(0)).RunAsync(default);

        Assert.Equal(["new failure", "same failure", "first", "recovered", "next", "behind", "first", "new failure"], events);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 8)]
    public async Task Pauses_double_up_to_the_limit_until_the_owner_is_up_to_date(bool isUpToDate, double lastPause)
    {
        var time = new NoWaiting();

        await LoopOver(time, isUpToDate, Failing(0), Failing(0), Failing(0), Failing(0), Failing(0), Failing(1)).RunAsync(default);

        double[] longest = [1, 2, 4, 8, 8, lastPause];
        Assert.All(longest, (seconds, index) => Assert.InRange(time.Pauses[index].TotalSeconds, seconds / 2, seconds));
    }

    [Fact]
    public async Task Stopping_ends_a_pause_without_an_exception()
    {
        using var stop = new CancellationTokenSource();
        var running = LoopOver(new FakeTimeProvider(), true, Failing(0), Failing(0)).RunAsync(stop.Token);

        await stop.CancelAsync();
        await running;

        Assert.Equal(["new failure"], events);
    }

    private static IAsyncEnumerable<WatchBatch> Failing(int batches) => Watch(batches, new TimeoutException());

    private static async IAsyncEnumerable<WatchBatch> Watch(int batches, Exception? end)
    {
        await foreach (var batch in AsyncEnumerable.Repeat(Batch, batches))
        {
            yield return batch;
        }

        if (end is not null)
        {
            throw end;
        }
    }

    private WatchLoop LoopOver(TimeProvider time, bool isUpToDate, params IAsyncEnumerable<WatchBatch>[] watches)
    {
        var remaining = new Queue<IAsyncEnumerable<WatchBatch>>(watches);
        var retry = new Retry(time, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8));
        return new(retry)
        {
            Open = () => remaining.TryDequeue(out var watch) ? Task.FromResult(watch) : throw new ObjectDisposedException("client"),
            OnBatch = (_, isFirst) =>
            {
                events.Add(isFirst ? "first" : "next");
                return ValueTask.FromResult(isUpToDate);
            },
            OnBehind = _ => events.Add("behind"),
            OnFailure = exception => events.Add(retry.IsNews(exception) ? "new failure" : "same failure"),
            OnRecovered = () => events.Add("recovered"),
        };
    }

    private sealed class NoWaiting : TimeProvider
    {
        public List<TimeSpan> Pauses { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Pauses.Add(dueTime);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
