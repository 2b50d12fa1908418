using MultiDc.OrleansStreams.Tests.Deployments;
using MultiDc.Seeding;
using Xunit.Abstractions;

namespace MultiDc.OrleansStreams.Tests.Programs;

/// <summary>Runs generated grain programs on real Orleans, while the silos that have the consumer's class come and go.</summary>
[Trait("Tier", "cluster")]
public sealed class ProgramTests(DeploymentWorld world, ITestOutputHelper output) : IClassFixture<DeploymentWorld>
{
    private const int ProgramsPerRound = 50;

    private static readonly string[] Workers = ["eu2", "canary"];

    [Fact]
    public Task Generated_programs_conserve_money_and_end_their_work() => RunRoundAsync(TestSeed.First, 20);

    [Fact, Trait("Tier", "long")]
    public async Task Five_hundred_generated_programs_find_no_violation()
    {
        for (var first = TestSeed.First + ProgramsPerRound; first <= TestSeed.First + 500; first += ProgramsPerRound)
        {
            await RunRoundAsync(first, ProgramsPerRound);
        }
    }

    private async Task RunRoundAsync(ulong firstSeed, int count)
    {
        await world.StartWorkerAsync("canary");
        await world.StopIfRunningAsync(Workers);
        GrainProgram[] programs = [.. Enumerable.Range(0, count).Select(number => new GrainProgram(world, firstSeed + (ulong)number))];

        await Task.WhenAll(programs.Select(static program => program.RunAsync()).Append(DeployAsync(new((int)(firstSeed % int.MaxValue)))));

        // A call that has timed out can still be running, and the ones behind it still be waiting.
        var debited = await SaveUntilStableAsync(programs);
        var work = Array.Empty<string>();
        var timeout = await Record.ExceptionAsync(() => world.UntilAsync(async () => (work = await world.ListWorkAsync()) is []));
        Assert.True(timeout is null, $"seeds from {firstSeed}: BackgroundWorkEnds: {string.Join(", ", work)}");
        var worker = Array.Find(Workers, world.IsRunning)!;
        var problems = await Task.WhenAll(programs.Select((program, index) => program.CheckAsync(debited[index], worker)));
        output.WriteLine($"{count} seeds from {firstSeed}: {debited.Sum(static payments => payments.Length)} payments");
        Assert.True(Array.TrueForAll(problems, static found => found is []), string.Join('\n', problems.SelectMany(static found => found)));
        Assert.InRange(debited.Sum(static payments => payments.Length), count, int.MaxValue);
        await world.StopIfRunningAsync(Workers);
    }

    private static async Task<Payment[][]> SaveUntilStableAsync(GrainProgram[] programs)
    {
        Payment[][] before = [];
        while (true)
        {
            var after = await Task.WhenAll(programs.Select(static program => program.SaveAccountsAsync()));
            if (before.Select(static one => one.Length).SequenceEqual(after.Select(static one => one.Length)))
            {
                return after;
            }

            before = after;
            await Task.Delay(DeploymentWorld.ResponseTimeout * 1.5);
        }
    }

    // It begins without any worker, and ends with at least one.
    private async Task DeployAsync(Random random)
    {
        await Task.Delay(2500);
        for (var step = 0; step < 3 || !Array.Exists(Workers, world.IsRunning); step++)
        {
            var worker = Workers[random.Next(Workers.Length)];
            await (world.IsRunning(worker) ? world.StopIfRunningAsync(worker) : world.StartWorkerAsync(worker));
            await Task.Delay(random.Next(1500));
        }
    }
}
