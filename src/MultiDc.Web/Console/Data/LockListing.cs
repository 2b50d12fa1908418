using System.Globalization;
using System.Text;
using MultiDc.Client.Locks;

namespace MultiDc.Web.Console.Data;

/// <summary>Lists a page of the locks and places of semaphores that are held. <see cref="MultiDcLocks"/> describes their keys.</summary>
internal static class LockListing
{
    private const int MaxRows = 50;

    private static readonly byte[] Locks = "multidc.lock/"u8.ToArray();
    private static readonly byte[] Semaphores = "multidc.semaphore/"u8.ToArray();

    public static async Task<LockPage> ListAsync(DataReader reader, LocksRequest request, CancellationToken cancellationToken)
    {
        var keyspace = reader.OpenToList(request.Keyspace);
        var name = GivenBytes.ToKey(new(null, request.Prefix));

        // A name without a tag stands in braces.
        byte[][] prefixes =
            [[.. Locks, .. name], [.. Locks, (byte)'{', .. name], [.. Semaphores, .. name], [.. Semaphores, (byte)'{', .. name]];
        var found = new List<KeyValueEntry>();
        foreach (var prefix in KeyPrefixes.Outermost(prefixes).TakeWhile(_ => found.Count <= MaxRows))
        {
            found.AddRange(await reader.ListAsync(keyspace, prefix, request.After, MaxRows + 1 - found.Count, cancellationToken));
        }

        // A key without a lease has a semaphore's number of places.
        var held = found.Take(MaxRows).Where(static entry => !entry.Lease.IsNone).Select(static entry => entry.Key.ToArray()).ToArray();
        var locks = await reader.ShowEachAsync<ShownLock>(
            keyspace, held, async entry => Show(entry, await reader.FindTtlMsAsync(keyspace, entry, cancellationToken)), cancellationToken);
        return new([.. locks.OfType<ShownLock>()], found.Count > MaxRows ? found[MaxRows - 1].Key.ToArray() : null, reader.IsLocal);
    }

    /// <summary>Users can write any key below the two prefixes, so this takes all.</summary>
    internal static ShownLock Show(KeyValueEntry entry, long? ttlMs)
    {
        var key = entry.Key.Span;
        var name = key[(key.IndexOf((byte)'/') + 1)..];
        int? place = null;
        if (key.StartsWith(Semaphores) && name.LastIndexOf((byte)'/') is >= 0 and var at
            && int.TryParse(name[(at + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            place = number;
            name = name[..at];
        }

        if (name is [(byte)'{', .. var inner, (byte)'}'] && inner.IndexOf((byte)'}') < 0)
        {
            name = inner;
        }

        var holder = MultiDcLocks.HolderOf(entry)!;
        return new(
            Encoding.UTF8.GetString(name), place, ShownBytes.Cut(holder.Holder, MultiDcLocks.MaxHolderBytes), $"{holder.Token.Value}",
            ttlMs, ShownBytes.Of(key));
    }
}
