using MultiDc.Client.Locks;

namespace MultiDc.Server.Tests.Locks;

public sealed class AlarmTests
{
    [Fact]
    public async Task All_ring_outside_the_pool_although_some_block_and_some_throw()
    {
        TaskCompletionSource<bool>[] rung = [.. Enumerable.Range(0, 2000).Select(static _ => new TaskCompletionSource<bool>())];
        var all = Task.WhenAll(rung.Select(static one => one.Task));
        foreach (var (i, one) in rung.Index())
        {
            new Alarm(() =>
            {
                one.SetResult(Thread.CurrentThread.IsThreadPoolThread);
                if (i % 200 == 0)
                {
                    all.Wait();
                    throw new InvalidOperationException("a careless callback");
                }
            }).Change(TimeSpan.FromMilliseconds(i % 7), Timeout.InfiniteTimeSpan);
        }

        Assert.DoesNotContain(true, await all.WaitAsync(TimeSpan.FromMinutes(1)));
    }
}
