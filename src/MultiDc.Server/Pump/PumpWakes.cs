namespace MultiDc.Server.Pump;

/// <summary>
/// Gathers the pumps that the current thread wakes, and queues them when it is disposed of. So each pump finds all its inputs of a parcel
/// or a call in one round, and all of them share the next parcel and flush. Nothing may wait for a pump meanwhile.
/// </summary>
internal readonly ref struct PumpWakes
{
    [ThreadStatic]
    private static List<(PumpQueue Queue, SendOrPostCallback Callback, object? State)>? gathered;

    [ThreadStatic]
    private static bool isGathering;

    private readonly bool isOutermost;

    private PumpWakes(bool isOutermost) => this.isOutermost = isOutermost;

    /// <summary>Begins to gather.</summary>
    public static PumpWakes Together()
    {
        var wakes = new PumpWakes(!isGathering);
        isGathering = true;
        return wakes;
    }

    /// <summary>False if this thread gathers nothing now.</summary>
    public static bool TryGather(PumpQueue queue, SendOrPostCallback callback, object? state)
    {
        if (isGathering)
        {
            (gathered ??= []).Add((queue, callback, state));
        }

        return isGathering;
    }

    public void Dispose()
    {
        if (!isOutermost)
        {
            return;
        }

        isGathering = false;

        // All are of one silo, unless a test runs several.
        var all = gathered;
        for (var i = 0; i < all?.Count;)
        {
            var scheduler = all[i].Queue.Scheduler;
            var now = scheduler.Now;
            for (; i < all.Count && all[i].Queue.Scheduler == scheduler; i++)
            {
                all[i].Queue.Add(all[i].Callback, all[i].State, now);
            }

            scheduler.WakeIfNeeded(now);
        }

        all?.Clear();
    }
}
