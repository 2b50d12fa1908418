using System.Globalization;
using System.Text;

namespace MultiDc.Routing.Links;

/// <summary>How long a thread has run, and how long it has waited for a CPU, since it started.</summary>
internal readonly record struct ThreadTimes(TimeSpan Ran, TimeSpan Waited);

/// <summary>
/// Detects CPU starvation, whether from a container's limit or an overloaded machine. A starved process misses its own timeouts, which
/// looks as if other datacenters were down. Only Linux reports the necessary times.
/// </summary>
internal sealed class CpuPressure(Func<Dictionary<string, ThreadTimes>?> readThreads, TimeProvider time)
{
    private const string ThreadsFolder = "/proc/self/task";

    // A process that gets more than this is busy rather than starved.
    private const double MaxCores = 0.25;
    private const double MinWaitingThreads = 1;

    private static readonly TimeSpan MinWindow = TimeSpan.FromSeconds(3);

    private readonly Lock reading = new();
    private Dictionary<string, ThreadTimes> before = readThreads() ?? [];
    private long readAt = time.GetTimestamp();
    private string? starvation;

    public static CpuPressure OfProcess { get; } = new(ReadOwnThreads, TimeProvider.System);

    /// <summary>Describes the starvation since the previous measurement. Null if there was none.</summary>
    public string? DescribeStarvation()
    {
        lock (reading)
        {
            if (time.GetElapsedTime(readAt) >= MinWindow && readThreads() is { } now)
            {
                starvation = Describe(now, time.GetElapsedTime(readAt));
                before = now;
                readAt = time.GetTimestamp();
            }

            return starvation;
        }
    }

    private static Dictionary<string, ThreadTimes>? ReadOwnThreads()
    {
        var threads = new Dictionary<string, ThreadTimes>();
        if (!File.Exists("/proc/self/schedstat"))
        {
            return null;
        }

        Span<byte> buffer = stackalloc byte[64];
        try
        {
            foreach (var thread in Directory.EnumerateDirectories(ThreadsFolder))
            {
                using var file = File.OpenHandle($"{thread}/schedstat");
                if (Encoding.ASCII.GetString(buffer[..RandomAccess.Read(file, buffer, 0)]).Split(' ') is [var ran, var waited, _])
                {
                    threads[thread] = new(FromNanoseconds(ran), FromNanoseconds(waited));
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A thread has ended since it was listed, or no file descriptor is free. The next call tries again.
            return null;
        }

        return threads;
    }

    private static TimeSpan FromNanoseconds(string text) =>
        new((long)(ulong.Parse(text, CultureInfo.InvariantCulture) / TimeSpan.NanosecondsPerTick));

    private string? Describe(Dictionary<string, ThreadTimes> now, TimeSpan window)
    {
        var cores = now.Sum(thread => (thread.Value.Ran - before.GetValueOrDefault(thread.Key).Ran) / window);
        var waiting = now.Sum(thread => (thread.Value.Waited - before.GetValueOrDefault(thread.Key).Waited) / window);
        if (cores > MaxCores || waiting < MinWaitingThreads)
        {
            return null;
        }

        return string.Create(CultureInfo.InvariantCulture, $"it gets {cores:0.00} cores while {waiting:0.0} threads wait to run");
    }
}
