using MultiDc.Trials.Drills;

namespace MultiDc.Host.Tests.Drills;

public sealed class DrillStageTests
{
    private readonly LocalSystem missing = new(Repository.PathOf("no-such-script.sh"));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_drill_names_the_fault_that_it_leaves(bool isInterrupted)
    {
        List<string> said = [];
        using (var stage = new DrillStage(missing, said.Add, TimeProvider.System, new(isInterrupted)))
        {
            var fault = stage.FaultAsync("dc1 is cut off", "dc1", [], DoNothing, TimeSpan.Zero, DoNothing);
            Assert.Equal(isInterrupted, await Record.ExceptionAsync(() => fault) is OperationCanceledException);
        }

        Assert.EndsWith("dc1 is cut off", said[0], StringComparison.Ordinal);
        Assert.Equal(isInterrupted, said[^1].Contains("this fault stays: dc1 is cut off", StringComparison.Ordinal));

        static Task DoNothing() => Task.CompletedTask;
    }

    [Fact]
    public async Task Outside_the_clone_it_names_the_option_for_the_script() =>
        Assert.Contains("--script", (await Assert.ThrowsAsync<DrillFailedException>(() => missing.LookAsync(default))).Message);
}
