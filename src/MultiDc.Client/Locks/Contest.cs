using System.Collections.Immutable;
using System.Text;

namespace MultiDc.Client.Locks;

/// <summary>
/// What one holder has: a key that is bound to the holder's lease, and the name of the guard that the holder writes with.
/// </summary>
internal readonly record struct Place(string Key, string GuardName);

/// <summary>A lock, which has one place, or a semaphore, which has several. All its keys are in one shard.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Name">The name of the lock or semaphore.</param>
/// <param name="Places">The places.</param>
/// <param name="CapacityKey">For a semaphore, the key that contains the number of places. All callers must use the same number.</param>
/// <param name="Releases">The keys to watch for places that become free.</param>
internal sealed record Contest(string Keyspace, string Name, ImmutableArray<Place> Places, string? CapacityKey, WatchFilter Releases)
{
    /// <summary>True if an acquisition raises the guard of its place. The shard then keeps the guard's name.</summary>
    public bool RaisesGuard { get; init; } = true;

    public static Contest OfLock(string keyspace, string name)
    {
        var key = MultiDcLocks.KeyOf(name);
        return new(keyspace, name, [new(key, name)], null, WatchFilter.Key(Encoding.UTF8.GetBytes(key)));
    }

    public static Contest OfSemaphore(string keyspace, string name, int places)
    {
        // The guard has the same name as the place's key, so no lock's guard has that name.
        var key = MultiDcLocks.SemaphoreKeyOf(name);
        return new(
            keyspace, name, [.. Enumerable.Range(0, places).Select(number => new Place($"{key}/{number}", $"{key}/{number}"))], key, WatchFilter.Prefix(Encoding.UTF8.GetBytes($"{key}/")));
    }

    /// <summary>The number of places, as the capacity key contains it.</summary>
    public string Capacity => Places.Length.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
