namespace MultiDc.Client.Hosting;

/// <summary>
/// Raises the pool's minimum by one for each of its threads that waits for MultiDc. The answers need a thread too, and by itself the pool
/// soon adds only four in a second.
/// </summary>
internal static class PoolCompensation
{
    private const int MaxAddedThreads = 1000;

    private static readonly Lock Changing = new();
    private static int blockedThreads;
    private static int ownMinimum;
    private static int lastMinimum;

    public static bool IsActive => Volatile.Read(ref blockedThreads) > 0;

    /// <summary>Notes that more threads are blocked, or fewer.</summary>
    public static void Add(int threads)
    {
        lock (Changing)
        {
            ThreadPool.GetMinThreads(out var minimum, out var completions);
            ThreadPool.GetMaxThreads(out var maximum, out _);

            // The application may have set another minimum meanwhile.
            ownMinimum = minimum == lastMinimum ? ownMinimum : minimum;
            blockedThreads += threads;
            var wanted = Math.Min(ownMinimum + Math.Min(blockedThreads, MaxAddedThreads), maximum);
            lastMinimum = ThreadPool.SetMinThreads(wanted, completions) ? wanted : minimum;
        }
    }
}
