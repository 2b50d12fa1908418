namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Counts the <c>IAsyncEnumerable</c> results that callers are reading from an activation. A move would abort them.</summary>
internal sealed class OpenEnumerations(TimeProvider time)
{
    // A caller that has died never disposes of its enumerator. By default, Orleans drops it after a minute.
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromMinutes(2);

    private readonly Lock gate = new();
    private int count;
    private long lastCallAt;

    public bool IsAnyOpen
    {
        get
        {
            lock (gate)
            {
                return count > 0 && time.GetElapsedTime(lastCallAt) < AbandonedAfter;
            }
        }
    }

    /// <param name="method">The name of the called method of <see cref="IAsyncEnumerableGrainExtension"/>.</param>
    public void NoteCall(string method)
    {
        lock (gate)
        {
            // The name of a generic method is followed by its type parameters.
            if (method.StartsWith(nameof(IAsyncEnumerableGrainExtension.StartEnumeration), StringComparison.Ordinal))
            {
                count = IsAnyOpen ? count + 1 : 1;
            }
            else if (method == nameof(IAsyncEnumerableGrainExtension.DisposeAsync))
            {
                count = Math.Max(0, count - 1);
            }

            lastCallAt = time.GetTimestamp();
        }
    }
}
