using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace MultiDc.Client.Transactions;

/// <summary>Tracks the share of a client's recent attempts in one keyspace that ended in a conflict.</summary>
internal sealed class RecentConflicts
{
    private const int MaxKeyspaces = 1024;
    private const int ImmediateRetries = 2;
    private const double FrequentShare = 0.25;

    // The weight of the latest attempt. Five conflicts in a row reach the frequent share.
    private const double Weight = 1.0 / 16;

    private static readonly ConditionalWeakTable<object, ConcurrentDictionary<string, RecentConflicts>> Clients = [];

    private readonly Lock gate = new();
    private double share;

    public static RecentConflicts Of(IMultiDcClient client, string keyspace)
    {
        // Sessions and wrappers are often short-lived, but they share the links of their client.
        var keyspaces = Clients.GetValue((object?)client.Links ?? client, static _ => new());
        if (keyspaces.TryGetValue(keyspace, out var known))
        {
            return known;
        }

        if (keyspaces.Count >= MaxKeyspaces)
        {
            keyspaces.Clear();
        }

        return keyspaces.GetOrAdd(keyspace, static _ => new());
    }

    public void Record(bool isConflict)
    {
        lock (gate)
        {
            share += Weight * ((isConflict ? 1 : 0) - share);
        }
    }

    /// <summary>After a rare conflict the rival has finished, so a pause would only add latency. A hot key has more rivals.</summary>
    /// <param name="conflicts">The number of conflicts that the transaction has had.</param>
    public bool AllowsImmediateRetry(int conflicts)
    {
        lock (gate)
        {
            return conflicts <= ImmediateRetries && share < FrequentShare;
        }
    }
}
