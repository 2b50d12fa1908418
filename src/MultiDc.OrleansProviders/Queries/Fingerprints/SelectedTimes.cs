using System.Reflection;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>
/// Compares the times that a selector reads in two copies of a state. Comparing its results is not enough: if it selects the day of a
/// member whose initial value is the current time, they differ only tomorrow.
/// </summary>
/// <param name="fields">The instance fields that the selector's code reads.</param>
internal sealed class SelectedTimes(FieldInfo[] fields)
{
    // A state can contain itself.
    private const int MaxDepth = 4;

    public bool AreEqual(object one, object other) => AreEqual(one, other, 0);

    private bool AreEqual(object? one, object? other, int depth)
    {
        if (one is DateTime or DateTimeOffset)
        {
            return one.Equals(other);
        }

        return depth == MaxDepth || Array.TrueForAll(fields, field =>
            !field.DeclaringType!.IsInstanceOfType(one) || !field.DeclaringType.IsInstanceOfType(other)
            || AreEqual(field.GetValue(one), field.GetValue(other), depth + 1));
    }
}
