using MultiDc.CommandLine;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
public sealed class PoolThreadsTests
{
    [Fact]
    public void The_pool_starts_with_a_thread_less_than_there_are_processors_and_may_grow_as_before()
    {
        ThreadPool.GetMinThreads(out var minWorkers, out var minCompletions);
        ThreadPool.GetMaxThreads(out var maxWorkers, out var maxCompletions);
        try
        {
            PoolThreads.LeaveRoom();
            ThreadPool.GetMinThreads(out var workers, out var completions);
            Assert.Equal((Math.Max(1, Environment.ProcessorCount - 1), minCompletions), (workers, completions));
            ThreadPool.GetMaxThreads(out workers, out completions);
            Assert.Equal((maxWorkers, maxCompletions), (workers, completions));
        }
        finally
        {
            ThreadPool.SetMinThreads(minWorkers, minCompletions);
        }
    }
}
