using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>Reads a state back, and separates its differences from what <c>[OnDeserialized]</c> methods change on purpose.</summary>
internal static class ReadBack
{
    /// <param name="shapes">The shapes of the state's types.</param>
    /// <param name="state">What was written.</param>
    /// <param name="read">Reads a copy. Its argument tells whether to run those methods.</param>
    /// <param name="isStoredPrivately">Tells whether a member was stored although such a method may not expect that.</param>
    /// <param name="types">Receives the classes that the state contains.</param>
    public static List<Difference> Check(
        TypeShapes shapes, object? state, Func<bool, object?> read, Func<StateMember, bool> isStoredPrivately, HashSet<Type> types)
    {
        var hasCallback = false;
        var found = StateComparer.Compare(shapes, state, read(true), (shape, _, _, _) => hasCallback |= shape.HasCallback, types);
        if (!hasCallback || found.Count == 0)
        {
            return found;
        }

        if (Contracts.TryGet(() => StateComparer.Compare(shapes, state, read(false))) is not List<Difference> untouched)
        {
            // The constructors or setters need the methods, so nothing tells what those have changed.
            return found.ConvertAll(one => IsWithinCallback(shapes, one) ? AsDoubtful(one) : one);
        }

        var differsAnyway = untouched.Select(static one => one.Path.Members.FirstOrDefault()).ToHashSet();
        HashSet<StateMember?> changedOnPurpose = [];
        List<Difference> differences = [];
        foreach (var difference in found)
        {
            var members = difference.Path.Members.DefaultIfEmpty();
            if (members.Any(differsAnyway.Contains))
            {
                differences.Add(difference);
            }
            else if (members.First() is { Property: null } hidden && isStoredPrivately(hidden))
            {
                differences.Add(difference with { Cause = Cause.Callback });
            }
            else
            {
                changedOnPurpose.Add(members.First());
            }
        }

        // A method that removes an item from a list must not hide a loss within the other items.
        differences.AddRange(untouched.Where(one => one.Path.Members.Any(changedOnPurpose.Contains)));
        return differences;
    }

    private static bool IsWithinCallback(TypeShapes shapes, Difference difference) =>
        difference.Path.Members.Any(member => shapes.Of(member.Owner).HasCallback);

    private static Difference AsDoubtful(Difference difference) =>
        difference.Severity == Severity.Loss ? difference with { Severity = Severity.Doubtful } : difference;
}
