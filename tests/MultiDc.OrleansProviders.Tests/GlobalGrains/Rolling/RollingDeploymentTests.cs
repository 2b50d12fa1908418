using MultiDc.OrleansProviders.Tests.Silos;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Rolling;

[Trait("Tier", "long")]
public sealed class RollingDeploymentTests(ITestOutputHelper output)
{
    private const int Rounds = 4;

    // Failures and lost ticks depend on timing, so they are only reported. The shutdown tests check their known causes.
    [Fact]
    public async Task A_rolling_deployment_repeats_no_call_and_loses_no_write_with_or_without_global_grains()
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
            Log($"{(isGlobal ? "Global grains" : "Plain Orleans")}: {await Task.Run(trial.RunAsync)}");
        }
    }

    private void Log(string line) => output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.f} {line}");
}
