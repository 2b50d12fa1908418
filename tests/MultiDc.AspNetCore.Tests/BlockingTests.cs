using MultiDc.Client.Hosting;

namespace MultiDc.AspNetCore.Tests;

public sealed class BlockingTests
{
    [Fact]
    public async Task The_pool_has_a_further_thread_for_each_that_waits()
    {
        var (answer, callers) = (new TaskCompletionSource(), Minimum() + 20);
        var waiting = Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(() => MultiDcBlocking.Wait(answer.Task))));
        try
        {
            await Eventually.HoldsAsync(() => Minimum() > callers);
        }
        finally
        {
            answer.SetResult();
        }

        await waiting;
        await Eventually.HoldsAsync(() => Minimum() < callers);
    }

    private static int Minimum()
    {
        ThreadPool.GetMinThreads(out var workers, out _);
        return workers;
    }
}
