namespace MultiDc.Server.StateMachine;

/// <summary>
/// The intents and decisions of a shard's state. Only the state machine changes them. Any thread may read them. They agree with the rows on
/// the pump's turn, and under a leader lease that holds.
/// </summary>
internal sealed class OpenTransactions
{
    private readonly Lock access = new();
    private readonly Dictionary<AttemptId, Intent> intents = [];
    private readonly Dictionary<AttemptId, Decision> decisions = [];
    private readonly Dictionary<ReadOnlyMemory<byte>, Holders> byKey = new(ByteMemoryComparer.Instance);
    private volatile int intentCount;
    private volatile int decisionCount;
    private int keyBytes;

    public bool HasIntents => intentCount > 0;

    public bool IsEmpty => intentCount == 0 && decisionCount == 0;

    public bool HasRoomForIntent => intentCount < TransactionLimits.MaxOpenOfShard;

    public bool HasRoomForDecision => decisionCount < TransactionLimits.MaxUnfinishedOfShard;

    public (Intent[] Intents, Decision[] Decisions) List()
    {
        lock (access)
        {
            return ([.. intents.Values], [.. decisions.Values]);
        }
    }

    public Intent? FindIntent(AttemptId attempt)
    {
        lock (access)
        {
            return intents.GetValueOrDefault(attempt);
        }
    }

    public Decision? FindDecision(AttemptId attempt)
    {
        lock (access)
        {
            return decisions.GetValueOrDefault(attempt);
        }
    }

    /// <summary>The intent that writes the key. Null if none does.</summary>
    public Intent? FindWriter(ReadOnlyMemory<byte> key) => FindHolders([new(key, false)]) is [var writer, ..] ? writer : null;

    /// <summary>The intents that are in the way of these uses.</summary>
    public Intent[] FindHolders(ReadOnlySpan<KeyUse> uses)
    {
        if (!HasIntents)
        {
            return [];
        }

        lock (access)
        {
            List<Intent>? found = null;
            foreach (var use in uses)
            {
                if (byKey.TryGetValue(use.Key, out var held) && (held.IsWrite || use.IsWrite))
                {
                    (found ??= []).AddRange(held.Intents);
                }
            }

            return found is null ? [] : [.. found.Distinct()];
        }
    }

    /// <summary>The keys that a part writes, and that intents hold shared.</summary>
    public KeyUse[] FindShared(Grains.BatchOperation part) =>
        [.. KeyUse.DistinctOf(part).Where(use => FindWriter(use.Key) is null && FindHolders([use]).Length > 0)];

    /// <summary>The keys that intents write, each with its intent.</summary>
    public (ReadOnlyMemory<byte> Key, Intent Writer)[] ListWritten()
    {
        if (!HasIntents)
        {
            return [];
        }

        lock (access)
        {
            return [.. byKey.Where(static held => held.Value.IsWrite).Select(static held => (held.Key, held.Value.Intents[0]))];
        }
    }

    /// <summary>Adds an intent whose keys are free. False if the shard has no room for it.</summary>
    public bool TryAdd(Intent intent)
    {
        lock (access)
        {
            if (!HasRoomForIntent || keyBytes + intent.KeyBytes > TransactionLimits.MaxHeldKeyBytesOfShard)
            {
                return false;
            }

            intents.Add(intent.Attempt, intent);
            foreach (var (key, isWrite) in intent.Keys)
            {
                if (!byKey.TryGetValue(key, out var held))
                {
                    byKey.Add(key, held = new(isWrite, []));
                }

                held.Intents.Add(intent);
            }

            (intentCount, keyBytes) = (intents.Count, keyBytes + intent.KeyBytes);
            return true;
        }
    }

    public void Remove(Intent intent)
    {
        lock (access)
        {
            intents.Remove(intent.Attempt);
            foreach (var (key, _) in intent.Keys)
            {
                if (byKey[key].Intents is var holders && holders.Remove(intent) && holders.Count == 0)
                {
                    byKey.Remove(key);
                }
            }

            (intentCount, keyBytes) = (intents.Count, keyBytes - intent.KeyBytes);
        }

        intent.End();
    }

    public void Add(Decision decision)
    {
        lock (access)
        {
            decisions[decision.Attempt] = decision;
            decisionCount = decisions.Count;
        }
    }

    public void RemoveDecision(AttemptId attempt)
    {
        lock (access)
        {
            decisions.Remove(attempt);
            decisionCount = decisions.Count;
        }
    }

    /// <summary>Replaces everything at once. A coordinator that missed a decision in between would abort a commit.</summary>
    public void Load(List<Intent> loadedIntents, List<Decision> loadedDecisions)
    {
        lock (access)
        {
            intents.Values.ToList().ForEach(Remove);
            decisions.Clear();
            loadedIntents.ForEach(intent => Invariant.Require(TryAdd(intent), "a state has no more intents than a shard accepts"));
            loadedDecisions.ForEach(Add);
            decisionCount = decisions.Count;
        }
    }

    /// <summary>One intent that writes the key, or any number that only read it.</summary>
    private sealed record Holders(bool IsWrite, List<Intent> Intents);
}
