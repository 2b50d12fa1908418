namespace MultiDc.Comparison.Interfaces;

/// <summary>What a line of the table measures.</summary>
internal sealed record Scenario(string Operation, string Input);

/// <summary>A scenario on one system. Any failed operation or wrong result throws.</summary>
/// <param name="Scenario">What it measures.</param>
/// <param name="System">Its name in the table.</param>
/// <param name="MeasureAsync">Runs for about the given time, and returns the operations per second.</param>
internal sealed record Load(Scenario Scenario, string System, Func<TimeSpan, Task<double>> MeasureAsync)
{
    public const string MultiDc = "MultiDc";
    public const int Callers = 64;

    /// <summary>After the last turn, checks what the results of single operations cannot show.</summary>
    public Func<Task> VerifyAsync { get; init; } = static () => Task.CompletedTask;

    /// <summary>Each caller starts an operation when its last one has ended. An operation gets the number of its caller.</summary>
    public static Load OfCallers(Scenario scenario, string system, int callers, Func<int, Task> operation) =>
        new(scenario, system, duration => RunAsync(callers, operation, duration, TimeProvider.System));

    public static Task ForEachAsync(int callers, Func<int, Task> action) => Task.WhenAll(Enumerable.Range(0, callers).Select(action));

    public static void Require(bool isRight, string problem)
    {
        if (!isRight)
        {
            throw new InvalidDataException(problem);
        }
    }

    private static async Task<double> RunAsync(int callers, Func<int, Task> operation, TimeSpan duration, TimeProvider time)
    {
        var startedAt = time.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(() => CallAsync(caller))));
        return counts.Sum() / time.GetElapsedTime(startedAt).TotalSeconds;

        async Task<long> CallAsync(int caller)
        {
            long count = 0;
            do
            {
                await operation(caller);
                count++;
            }
            while (time.GetElapsedTime(startedAt) < duration);
            return count;
        }
    }
}
