namespace MultiDc.Ring;

// The steps of a split. Each takes the keyspace as its caller saw it, and changes nothing if the split has moved on since.
public sealed partial record RingSnapshot
{
    /// <summary>The parents of an earlier split are erased. Names with an incarnation need a <see cref="LastDrop"/>.</summary>
    internal RingSnapshot WithSplitBegun(KeyspaceDescriptor seen, KeyspaceDescriptor children) => WithSplit(
        seen, now => now with { Split = KeyspaceSplit.Of(SplitPhase.Copying, Next.Value, children with { Incarnation = Next.Value }) },
        drops: true);

    /// <summary>Goes to a phase in which the same shards serve. It ends the attempt, so parents may be unsealed afterwards.</summary>
    internal RingSnapshot WithSplitPhase(KeyspaceDescriptor seen, SplitPhase phase) =>
        WithSplit(seen, now => now with { Split = now.Split! with { Phase = phase, Attempt = Next.Value } });

    /// <summary>The commit of a split.</summary>
    internal RingSnapshot WithSwitched(KeyspaceDescriptor seen) =>
        WithSplit(seen, now => now.OtherGroup! with { Split = KeyspaceSplit.Of(SplitPhase.Switched, Next.Value, now) });

    /// <summary>The shards that do not serve are erased.</summary>
    internal RingSnapshot WithSplitEnded(KeyspaceDescriptor seen) => WithSplit(seen, static now => now with { Split = null }, drops: true);

    private RingSnapshot WithSplit(KeyspaceDescriptor seen, Func<KeyspaceDescriptor, KeyspaceDescriptor> change, bool drops = false) =>
        TryGetKeyspace(seen.Name, out var now) && (now.Group, now.Split) == (seen.Group, seen.Split)
            ? With(now, change(now)) with { LastDrop = drops ? Next : LastDrop }
            : this;

    private KeyspaceDescriptor? FindOtherGroup(string group) =>
        TryGetKeyspace(Names.KeyspaceOf(group), out var owner) && owner.Split?.Incarnation == Names.IncarnationOf(group)
            ? owner.OtherGroup : null;
}
