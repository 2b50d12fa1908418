using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using MultiDc.Trials.Bench;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>The load of one process on one system. Each put has its own key, and each get checks the latest acknowledged put.</summary>
internal sealed class GrayCallers(IGrayStore store, StartCallsOrder load, string datacenter, long startedAt, TimeProvider time)
{
    private const int MaxReadBackBytes = 8 << 20;
    private const int ReadBackAttempts = 6;
    private const int ReadBackBytesAtOnce = 512 << 10;

    private readonly string prefix = $"{DrillSurroundings.PrefixOf(time.GetTimestamp())}/{datacenter}";
    private readonly ConcurrentQueue<GrayCall> calls = new();
    private readonly ConcurrentStack<string> acknowledged = new();
    private readonly ConcurrentDictionary<string, bool> lost = new();
    private Task running = Task.CompletedTask;
    private volatile bool isStopping;
    private int lastNumber;

    public int Successes => acknowledged.Count;

    public void Start() => running = Task.WhenAll(
    [
        PaceAsync(load.PutRate, PutAsync),
        PaceAsync(load.GetRate, GetAsync),
        .. Enumerable.Range(0, load.Writers).Select(_ => Task.Run(WriteContinuouslyAsync)),
    ]);

    /// <summary>Starts no more calls, waits for the open ones, and returns all.</summary>
    public async Task<GrayCall[]> StopAsync()
    {
        isStopping = true;
        await running;
        return [.. calls];
    }

    /// <summary>Reads the acknowledged puts. If they are large, it reads an even sample that includes the latest.</summary>
    public async Task<ReadBack> ReadBackAsync()
    {
        var step = 1 + ((long)acknowledged.Count * load.ValueBytes / MaxReadBackBytes);
        string[] keys = [.. acknowledged.Where((_, index) => index % step == 0)];
        foreach (var chunk in keys.Chunk(Math.Clamp(ReadBackBytesAtOnce / load.ValueBytes, 1, 24)))
        {
            await Task.WhenAll(chunk.Select(CheckPatientlyAsync));
        }

        return new(keys.Length, lost.Count);
    }

    private async Task PaceAsync(double rate, Func<long, Task> call)
    {
        if (rate == 0)
        {
            return;
        }

        var loop = new OpenLoop(time, time.GetTimestamp(), rate);
        var open = new List<Task>();
        while (!isStopping)
        {
            var due = loop.Take();
            await loop.WaitUntilAsync(due, CancellationToken.None);
            open.Add(Task.Run(() => call(due)));
        }

        await Task.WhenAll(open);
    }

    private async Task WriteContinuouslyAsync()
    {
        while (!isStopping)
        {
            // The delay keeps a writer whose puts are refused at once from spinning.
            await Task.WhenAll(PutAsync(time.GetTimestamp()), Task.Delay(TimeSpan.FromMilliseconds(30), time));
        }
    }

    private Task PutAsync(long due) => RecordAsync(GrayCall.Put, due, async () =>
    {
        var key = $"{prefix}/{Interlocked.Increment(ref lastNumber)}";
        await store.PutAsync(key, ValueOf(key));
        acknowledged.Push(key);
    });

    private Task GetAsync(long due) =>
        acknowledged.TryPeek(out var key) ? RecordAsync(GrayCall.Get, due, () => CheckAsync(key)) : Task.CompletedTask;

    // The system may still be working off the fault's backlog.
    private async Task CheckPatientlyAsync(string key)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await CheckAsync(key);
                return;
            }
            catch (DrillFailedException) when (attempt < ReadBackAttempts)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), time);
            }
        }
    }

    private async Task CheckAsync(string key)
    {
        var value = await store.GetAsync(key);
        if (!value.Span.SequenceEqual(ValueOf(key)))
        {
            lost[key] = true;
        }
    }

    private async Task RecordAsync(string kind, long due, Func<Task> call)
    {
        string? failure = null;
        try
        {
            await call();
        }
        catch (DrillFailedException exception)
        {
            failure = exception.Message.ReplaceLineEndings(" ");
        }

        var start = time.GetElapsedTime(startedAt, due).TotalSeconds;
        calls.Enqueue(new(kind, datacenter, start, time.GetElapsedTime(startedAt).TotalSeconds, failure));
    }

    // Random bytes cannot be compressed on the way.
    private byte[] ValueOf(string key)
    {
        var value = new byte[load.ValueBytes];
        new Random(BitConverter.ToInt32(SHA256.HashData(Encoding.UTF8.GetBytes(key)))).NextBytes(value);
        return value;
    }
}

/// <summary>The number of acknowledged puts that were read at the end, and of those that any get found absent or different.</summary>
internal sealed record ReadBack(int Checked, int Lost)
{
    public static ReadBack Sum(ReadBack[] parts) => new(parts.Sum(static part => part.Checked), parts.Sum(static part => part.Lost));
}
