using MultiDc.OrleansProviders.Tests.Silos;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Rolling;

[Trait("Tier", "long")]
public sealed class RollingDeploymentTests(ITestOutputHelper output)
{
    private const int Rounds = 4;

    // Aborted transactions, lost ticks and the failures of plain Orleans depend on timing, so they are only reported.
    [Fact]
    public async Task A_rolling_deployment_fails_no_call_to_a_global_grain_and_repeats_no_call_to_any_grain()
    {
        Assert.True(TestProcess.IsOnPath("redis-server"), "This test needs redis-server on the PATH.");
        var port = AppHost.FreePort();
        using var folder = new TemporaryFolder();
        await using var redis =
            new TestProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.Path).Start();
        await redis.WaitForLineAsync("Ready to accept connections");
        for (var number = 0; number < 2 * Rounds; number++)
        {
            var isGlobal = number % 2 == 0;
            await using var trial = new Trial(isGlobal, port, Log);
            var result = await Task.Run(trial.RunAsync);
            Log($"{(isGlobal ? "Global grains" : "Plain Orleans")}: {result}");
            if (isGlobal)
            {
                Assert.Equal(0, result.FailedCalls);
            }
        }
    }

    // Each client is then told to avoid all of its gateways within a few seconds.
    [Fact]
    public async Task No_call_fails_when_the_silos_of_a_cluster_restart_one_right_after_the_other()
    {
        await using var trial = new Trial(isGlobal: true, redisPort: 0, Log) { Order = ["eu1", "eu2", "eu1", "us1", "us2", "us1"] };
        var result = await Task.Run(trial.RunAsync);
        Log($"{result}");
        Assert.Equal(0, result.FailedCalls);
    }

    private void Log(string line) => output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.f} {line}");
}
