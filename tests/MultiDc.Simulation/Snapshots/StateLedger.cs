using MultiDc.Client;
using MultiDc.Server.StateMachine;
using MultiDc.Simulation.Splits;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Snapshots;

/// <summary>Judges snapshots by the rows on the disks. It uses no scan, watch or cut of the product.</summary>
internal sealed class StateLedger(SplitWorld world)
{
    private readonly Dictionary<(int Shard, ulong Applied), StateTable> states = [];
    private readonly ulong[] newest = new ulong[world.ShardCount];

    // A shard takes a step when the first of its replicas applies an entry.
    private readonly List<(int Shard, StateTable State, int Instant)> steps = [];

    /// <summary>Identifies the current instant.</summary>
    public int Now { get; private set; }

    public void Note(int shard, StateTable state)
    {
        var frozen = state.Freeze();
        if (!states.TryAdd((shard, state.Applied), frozen))
        {
            return;
        }

        if (state.Applied > newest[shard])
        {
            newest[shard] = state.Applied;
            steps.Add((shard, frozen, Now++));
        }
        else if (steps.FindIndex(step => step.Shard == shard && step.State.Applied > state.Applied) is >= 0 and var at)
        {
            // The first replica has applied several entries at once, so the shard passed this state at that instant.
            steps.Insert(at, (shard, frozen, steps[at].Instant));
        }
    }

    /// <summary>Checks a snapshot that has just been returned.</summary>
    public void Check(KeyspaceSnapshot snapshot, string prefix, int begunAt)
    {
        var token = snapshot.Token;
        var first = Enumerable.Range(0, world.ShardCount).First(shard => world.Locate(shard).Group.Group == token.Keyspace);
        var atToken = token.Shards.ToDictionary(
            number => first + number,
            number => Describe(states.GetValueOrDefault((first + number, token.RevisionOf(number)!.Value.Value)), prefix));

        // The shards are ranges, so this is in key order.
        var expected = string.Concat(atToken.OrderBy(static shard => shard.Key).Select(static shard => shard.Value));
        var returned = string.Concat(snapshot.Entries.Select(Describe));
        if (!token.IsOfAllShards || returned != expected)
        {
            world.Violations.Report("MatchesToken", $"a snapshot of '{prefix}' has {returned}, but at {token} the shards have {expected}");
        }

        if (!ExistedTogether(atToken, prefix, begunAt))
        {
            world.Violations.Report("OneInstant", $"the entries of '{prefix}' at {token} never existed together during the call");
        }
    }

    private bool ExistedTogether(Dictionary<int, string> wanted, string prefix, int begunAt)
    {
        var before = steps.FindAll(step => step.Instant < begunAt);
        var differing = wanted.Keys
            .Where(shard => Describe(before.FindLast(step => step.Shard == shard).State, prefix) != wanted[shard])
            .ToHashSet();
        foreach (var (shard, state, _) in steps.Skip(before.Count).Where(step => wanted.ContainsKey(step.Shard)))
        {
            if (differing.Count == 0)
            {
                break;
            }

            differing.Remove(shard);
            if (Describe(state, prefix) != wanted[shard])
            {
                differing.Add(shard);
            }
        }

        return differing.Count == 0;
    }

    private static string Describe(StateTable? state, string prefix)
    {
        if (state is null)
        {
            return "";
        }

        var rowPrefix = StateRows.EntryKey(SplitWorld.Bytes(prefix));
        return string.Concat(Enumerable.Range(0, state.Count).Select(at => state[at])
            .Where(row => row.Key.Span.StartsWith(rowPrefix.Span))
            .Select(static row => Describe(StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value))));
    }

    private static string Describe(KeyValueEntry entry) =>
        $"[{Text(entry.Key)}={Text(entry.Value)} {entry.CreateRevision}..{entry.ModifyRevision} v{entry.Version} lease {entry.Lease}]";
}
