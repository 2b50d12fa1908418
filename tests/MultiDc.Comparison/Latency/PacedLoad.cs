namespace MultiDc.Comparison.Latency;

/// <summary>Starts operations at a fixed rate, whether or not earlier ones have finished.</summary>
internal sealed class PacedLoad(
    string datacenter, string system, string workload, TimedOperation operation, TimeProvider time, TextWriter errors)
{
    public async Task<LatencyTurn> RunAsync(int rate, int seconds, CancellationToken stop)
    {
        var firstKey = Random.Shared.Next(LatencyOperations.Keys);
        var results = await Task.WhenAll(Enumerable.Range(0, rate * seconds).Select(RunOneAsync));
        return new(datacenter, system, workload, [.. results.OfType<double>()], results.Count(static result => result is null));

        async Task<double?> RunOneAsync(int number)
        {
            // A random moment within its interval, so that it does not keep step with heartbeats or the other datacenters.
            await Task.Delay(TimeSpan.FromSeconds((number + Random.Shared.NextDouble()) / rate), time, stop);
            try
            {
                return (await operation((firstKey + number) % LatencyOperations.Keys)).TotalMilliseconds;
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                await errors.WriteLineAsync($"{datacenter}: {workload} on {system} failed: {exception.Message}");
                return null;
            }
        }
    }
}
