using System.Collections.Concurrent;

namespace MultiDc.Consul.Services;

/// <summary>
/// Lists of services with their tags, for one state of the registrations. A change wakes all blocking queries at once, and those that ask
/// for the same list share one pass over the instances. Safe for concurrent use.
/// </summary>
internal sealed class ServiceLists
{
    /// <summary>Further lists are shared only while they are computed.</summary>
    public const long MaxBytes = 8 << 20;

    private const int BytesOfEntry = 128;

    private readonly ConcurrentDictionary<string, Lazy<KeyValuePair<string, string[]>[]>> lists = new();
    private long bytes;

    /// <summary>Returns the list with this name. Only the first caller computes it, and the others wait for that.</summary>
    public KeyValuePair<string, string[]>[] Find(string name, Func<KeyValuePair<string, string[]>[]> compute)
    {
        var own = new Lazy<KeyValuePair<string, string[]>[]>(compute);
        var shared = lists.GetOrAdd(name, own);
        if (shared != own)
        {
            return shared.Value;
        }

        var isKept = false;
        try
        {
            isKept = Interlocked.Add(ref bytes, BytesOf(name, own.Value)) <= MaxBytes;
            return own.Value;
        }
        finally
        {
            if (!isKept)
            {
                lists.TryRemove(name, out _);
            }
        }
    }

    // The names and tags themselves belong to the registrations.
    private static long BytesOf(string name, KeyValuePair<string, string[]>[] list) =>
        BytesOfEntry + (2L * name.Length) + list.Sum(static service => BytesOfEntry + (8L * service.Value.Length));
}
