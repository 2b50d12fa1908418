namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

/// <summary>
/// Decides which part of a changed state continues which part of the former one, and passes the unknown members on. A part continues in
/// the same object, else in an equal copy, else in what has taken its member or key. Without any of these, it has been removed.
/// </summary>
internal sealed class Succession
{
    private readonly StateLayout before;
    private readonly StateLayout after;
    private readonly Dictionary<StatePart, StatePart> successors = [];
    private readonly HashSet<StatePart> taken = [];
    private readonly Queue<StatePart> open = [];
    private readonly Dictionary<StoredSource, StoredSource> sources = [];

    private Succession(StateLayout before, StateLayout after)
    {
        this.before = before;
        this.after = after;
    }

    /// <exception cref="UnknownMemberException">A part may have been changed or removed, and nothing tells which.</exception>
    public static void PassOn(StateLayout before, StateLayout after)
    {
        var succession = new Succession(before, after);
        succession.LinkAll();
        succession.RequireCertainty();
        foreach (var (part, successor) in succession.successors)
        {
            successor.Unknown = Array.ConvertAll(part.Unknown, one => one with { Source = succession.Continue(one.Source) });
        }
    }

    private static object KindOf(StatePart part) => part.Shape.Collection is null ? part.Shape : typeof(Array);

    private void LinkAll()
    {
        foreach (var part in before.Parts)
        {
            if (after.Objects.TryGetValue(part.Value, out var same))
            {
                Link(part, same);
            }
        }

        Match(before.Parts.Take(1).Select(Placeless), after.Parts.Take(1).Select(Placeless), static one => KindOf(one.Part));
        LinkChildren();

        // What is left may have moved to another owner.
        Match(before.Parts.Select(Placeless), after.Parts.Select(Placeless), static one => (KindOf(one.Part), one.Part.Hash), LinkChildren);

        static (object? Place, StatePart Part) Placeless(StatePart part) => (null, part);
    }

    private void LinkChildren()
    {
        while (open.TryDequeue(out var part))
        {
            var (former, current) = (part.Children, successors[part].Children);
            if (former.Count > 0)
            {
                Match(former, current, static one => (KindOf(one.Part), one.Place, one.Part.Hash));
                Match(former, current, static one => (KindOf(one.Part), one.Part.Hash));
                Match(former.Where(static one => one.Place is not null), current, static one => (KindOf(one.Part), one.Place));
            }
        }
    }

    private void Match(
        IEnumerable<(object? Place, StatePart Part)> former, IEnumerable<(object? Place, StatePart Part)> current,
        Func<(object? Place, StatePart Part), object> keyOf, Action? afterLink = null)
    {
        var candidates = current.Where(one => !taken.Contains(one.Part)).GroupBy(keyOf, static one => one.Part)
            .ToDictionary(static group => group.Key, static group => new Queue<StatePart>(group));
        foreach (var one in former)
        {
            var similar = candidates.GetValueOrDefault(keyOf(one));
            while (!successors.ContainsKey(one.Part) && similar is not null && similar.TryDequeue(out var candidate))
            {
                if (!taken.Contains(candidate))
                {
                    Link(one.Part, candidate);
                    afterLink?.Invoke();
                }
            }
        }
    }

    private void Link(StatePart part, StatePart successor)
    {
        successors.Add(part, successor);
        taken.Add(successor);
        open.Enqueue(part);
    }

    private void RequireCertainty()
    {
        var newShapes = after.Parts.Where(one => !taken.Contains(one)).Select(static one => one.Shape).ToHashSet();
        var copied = successors.Where(static one => !ReferenceEquals(one.Key.Value, one.Value.Value))
            .ToLookup(static one => (one.Key.Shape, one.Key.Hash), static one => one.Key);
        foreach (var gone in before.Parts.Where(one => !successors.ContainsKey(one)))
        {
            if (gone.Unknown.Length > 0 && newShapes.Contains(gone.Shape))
            {
                throw UnknownMemberException.Of(gone.Unknown[0], "its object may have been replaced by a changed copy");
            }

            if (copied[(gone.Shape, gone.Hash)].FirstOrDefault(one => !UnknownMember.AreSame(one.Unknown, gone.Unknown)) is { } twin)
            {
                throw UnknownMemberException.Of(gone.Unknown.Concat(twin.Unknown).First(), "two objects differ only in it");
            }
        }
    }

    private StoredSource Continue(StoredSource source)
    {
        if (!sources.TryGetValue(source, out var next))
        {
            next = sources[source] = new(source.Form, []);
            foreach (var (id, value) in source.Objects)
            {
                if (before.Objects.TryGetValue(value, out var part) && successors.TryGetValue(part, out var successor))
                {
                    next.Objects[id] = successor.Value;
                }
            }
        }

        return next;
    }
}
