using System.Diagnostics;
using MultiDc.Client;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>Writes new rows at a steady rate, as far as the system accepts them.</summary>
internal sealed class SteadyWrites : IAsyncDisposable
{
    private const int Writers = 64;

    private readonly long startedAt = Stopwatch.GetTimestamp();
    private readonly IMultiDcClient client;
    private readonly Rows rows;
    private readonly int bytesPerSecond;
    private readonly Task writing;
    private volatile bool isEnding;
    private int begun;
    private int applied;
    private int repeated;

    public SteadyWrites(IMultiDcClient client, string prefix, int bytesPerSecond = 4_000_000)
    {
        (this.client, rows, this.bytesPerSecond) = (client, new(prefix, 0, 8_000), bytesPerSecond);
        writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => WriteAsync()));
    }

    public long WrittenBytes => (long)Volatile.Read(ref applied) * rows.ValueBytes;

    /// <summary>Waits until so much more is written.</summary>
    public async Task WaitForAsync(long bytes)
    {
        for (var goal = WrittenBytes + bytes; WrittenBytes < goal;)
        {
            await await Task.WhenAny(writing, Task.Delay(100));
        }
    }

    /// <summary>Ends the writes. A scan must find all of them.</summary>
    public async Task RequireAllAsync()
    {
        await DisposeAsync();
        await (rows with { Count = applied }).RequireAllAsync(client);
    }

    public async ValueTask DisposeAsync()
    {
        isEnding = true;
        await writing;
    }

    public override string ToString() =>
        $"{WrittenBytes / 1e6 / Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} MB/s were written, with {repeated} repeated puts";

    private async Task WriteAsync()
    {
        while (!isEnding)
        {
            var number = Interlocked.Increment(ref begun) - 1;
            var early = TimeSpan.FromSeconds((double)number * rows.ValueBytes / bytesPerSecond) - Stopwatch.GetElapsedTime(startedAt);
            await Task.Delay(early > TimeSpan.Zero ? early : TimeSpan.Zero);
            var (key, value) = (rows.KeyOf(number), rows.ValueOf(number));
            for (var attempt = 1; await client.PutAsync(SizedSystem.Keyspace, key, value) is not Applied and var result; attempt++)
            {
                Assert.True(attempt < 10, $"a put has failed {attempt} times: {result}");
                Interlocked.Increment(ref repeated);
            }

            Interlocked.Increment(ref applied);
        }
    }
}
