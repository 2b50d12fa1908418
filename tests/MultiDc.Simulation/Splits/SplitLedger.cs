using MultiDc.Server.StateMachine;
using MultiDc.Simulation.Transactions;
using MultiDc.Storage;

namespace MultiDc.Simulation.Splits;

/// <summary>Checks the rows on the disks: replicas agree, children equal their parents, and no key ends early.</summary>
internal sealed class SplitLedger(SplitWorld world)
{
    private readonly StateTable[] newest = [.. Enumerable.Range(0, world.ShardCount).Select(static _ => new StateTable())];
    private readonly Dictionary<(int Shard, ulong Applied), ulong> hashes = [];
    private readonly Dictionary<string, TimeSpan> livesUntil = [];

    // What each parent and child must have from the switch on, until the child is open.
    private readonly Dictionary<int, string[]> atSwitch = [];

    private IEnumerable<int> Owners =>
        Enumerable.Range(0, world.Keyspace.ShardCount).Select(number => world.ShardAt(world.Keyspace, number));

    public ShardSize SizeOf(int shard) => RowsOf(shard).Aggregate(default(ShardSize), static (sum, row) => sum + StateRows.SizeOf(row));

    public void Note(ShardReplica replica, StateTable state)
    {
        var at = (replica.Shard, state.Applied);
        if (!hashes.TryAdd(at, state.Hash) && hashes[at] != state.Hash)
        {
            world.Violations.Report("ReplicasAgree", $"{replica} has other rows at index {state.Applied}");
        }

        if (state.Applied > newest[replica.Shard].Applied)
        {
            var isStill = PhaseOf(replica.Shard) == ShardPhase.Closed
                && newest[replica.Shard].Get(StateRows.SplitKey)!.Value.Span.SequenceEqual(state.Get(StateRows.SplitKey)!.Value.Span);
            var before = isStill ? Describe(RowsOf(replica.Shard)) : null;
            newest[replica.Shard] = state.Freeze();
            if (before?.SequenceEqual(Describe(RowsOf(replica.Shard))) == false)
            {
                world.Violations.Report("ChildrenEqualParents", $"{replica} is closed, and has changed its rows without an import");
            }

            CheckAgainstSwitch(replica.Shard);
            CheckLives();
        }
    }

    public void NoteSwitch()
    {
        var (children, parents) = (world.Keyspace, world.Keyspace.Parents!);
        foreach (var child in Enumerable.Range(0, children.ShardCount))
        {
            var parent = world.ShardAt(parents, child / 2);
            atSwitch[parent] = Describe(RowsOf(parent));
            atSwitch[world.ShardAt(children, child)] =
                Describe(RowsOf(parent).Where(row => StateRows.OwnerOf(row.Key) is not { } key || world.ChildOf(key) == child));
        }

        atSwitch.Keys.ToList().ForEach(CheckAgainstSwitch);
    }

    /// <summary>A client was told that a key lives so long after the request left.</summary>
    public void Promise(string key, TimeSpan sentAt, TimeSpan length)
    {
        livesUntil[key] = sentAt + world.Plan.AtLeast(length);
        CheckLives();
    }

    /// <summary>What must end by itself when nobody wants anything.</summary>
    public string? DescribeRemains() => Owners.Any(shard => PhaseOf(shard) != ShardPhase.Serving) ? "a shard does not serve"
        : Owners.SelectMany(RowsOf).Any(static row => StateRows.IsIntentRow(row.Key.Span)) ? "an intent is left"
        : Owners.SelectMany(RowsOf).Any(static row => StateRows.IsSplitMark(row.Key.Span)) ? "a mark is left"
        : livesUntil.Keys.FirstOrDefault(Exists) is { } key ? $"{key} does not end" : null;

    // All but sessions, decisions and marks. So an intent that a parent still has is a difference.
    private static string[] Describe(IEnumerable<StateRow> rows) =>
    [
        .. rows.Where(static row => row.Key.Span[0] is not (0x20 or 0x51 or 0x60))
            .Select(static row => $"{Convert.ToHexString(row.Key.Span)}={ValueOf(row)}"),
    ];

    // A sealed parent renews leases.
    private static string ValueOf(StateRow row) => StateRows.IsLeaseRow(row.Key.Span)
        ? $"{StateRows.DecodeLease(row.Value.Span) with { RenewedAt = default }}" : Convert.ToHexString(row.Value.Span);

    private IEnumerable<StateRow> RowsOf(int shard) => Enumerable.Range(0, newest[shard].Count).Select(at => newest[shard][at]);

    private ShardPhase PhaseOf(int shard) =>
        newest[shard].Get(StateRows.SplitKey) is { } row ? StateRows.DecodeSplit(row).Phase : ShardPhase.Serving;

    private bool Exists(string key) =>
        newest[world.ShardOf(world.Keyspace, SplitWorld.Bytes(key))].Get(StateRows.EntryKey(SplitWorld.Bytes(key))) is not null;

    private void CheckAgainstSwitch(int shard)
    {
        if (!atSwitch.TryGetValue(shard, out var expected) || (PhaseOf(shard) == ShardPhase.Serving && Owners.Contains(shard)))
        {
            return;
        }

        if (PhaseOf(shard) <= ShardPhase.Marking)
        {
            world.Violations.Report("OneOwner", $"parent {shard} serves after the switch");
        }

        if (Describe(RowsOf(shard)) is var rows && !rows.SequenceEqual(expected))
        {
            world.Violations.Report(
                "ChildrenEqualParents",
                $"shard {shard} lacks [{string.Join(' ', expected.Except(rows))}], and has [{string.Join(' ', rows.Except(expected))}]");
        }
    }

    private void CheckLives()
    {
        foreach (var (key, until) in livesUntil.Where(one => one.Value > world.Events.Now && !Exists(one.Key)))
        {
            world.Violations.Report(nameof(LeaseLives), $"{key} has ended, but was promised until {until.TotalSeconds:0.000} s");
        }
    }
}
