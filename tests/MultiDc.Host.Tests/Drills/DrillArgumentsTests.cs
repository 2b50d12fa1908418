using MultiDc.CommandLine;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What <c>multidc drill</c> refuses before it touches anything.</summary>
public sealed class DrillArgumentsTests
{
    [Fact]
    public async Task Only_a_lost_Redis_can_forget()
    {
        var (exitCode, _, error) = await new CommandRun(new FakeClient()).RunAsync("drill", "quiet", "--forget");
        Assert.Equal((int)ExitCode.WrongUsage, exitCode);
        Assert.Contains("--forget can only be used with redis-loss", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_four_drills_run_on_registers()
    {
        var (exitCode, _, error) = await new CommandRun(new FakeClient()).RunAsync("drill", "wiped-store", "--registers");
        Assert.Equal((int)ExitCode.WrongUsage, exitCode);
        Assert.Contains("--registers can only be used with dc-loss, partition, pause and slow-link", error, StringComparison.Ordinal);
    }
}
