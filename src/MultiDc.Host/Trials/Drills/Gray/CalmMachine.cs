namespace MultiDc.Trials.Drills.Gray;

/// <summary>Waits for idle processors, because silos that have just started compile their code, which would add to the fault.</summary>
internal static class CalmMachine
{
    private const double LeastIdleShare = 0.3;
    private const int MaxSeconds = 15;
    private const int IdleColumn = 3;

    public static async Task WaitAsync(DrillStage stage)
    {
        for (var second = 0; second < MaxSeconds; second++)
        {
            var before = ReadTicks();
            await stage.WaitAsync(TimeSpan.FromSeconds(1));
            var after = ReadTicks();
            if (after[IdleColumn] - before[IdleColumn] >= LeastIdleShare * (after.Sum() - before.Sum()))
            {
                return;
            }
        }

        stage.Tell($"the processors are still busy after {MaxSeconds} s, so the next figures may be too high");
    }

    private static long[] ReadTicks() =>
        [.. File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1).Select(long.Parse)];
}
