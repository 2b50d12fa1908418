using MultiDc.Server.Basics;
using MultiDc.Server.Control;

namespace MultiDc.Server.Tests.Hosting;

public sealed class BackgroundJobsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_job_that_fails_runs_again_while_another_one_hangs_and_a_stop_is_no_failure()
    {
        var hanging = new Job(static (_, stopping) => Task.Delay(Timeout.Infinite, stopping));
        var failing = new Job(static (run, _) => run < Job.Runs ? throw new IOException($"run {run}") : Task.CompletedTask);
        using var jobs = new BackgroundJobs([hanging, failing], Periods.Default, TimeProvider.System);
        await jobs.StartAsync(default);
        await failing.Done.Task.WaitAsync(Patience);
        await jobs.StopAsync(default).WaitAsync(Patience);

        Assert.Equal(["run 1", "run 2"], failing.Failures);
        Assert.Empty(hanging.Failures);
    }

    private sealed class Job(Func<int, CancellationToken, Task> run) : IBackgroundJob
    {
        public const int Runs = 3;

        private int runs;

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public List<string> Failures { get; } = [];

        public TimeSpan? NextPause(Periods periods) => runs == Runs && Done.TrySetResult() ? null : TimeSpan.Zero;

        public Task RunAsync(CancellationToken stoppingToken) => run(++runs, stoppingToken);

        public void LogFailure(Exception exception) => Failures.Add(exception.Message);
    }
}
