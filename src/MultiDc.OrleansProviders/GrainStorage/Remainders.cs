using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Remembers the <see cref="Remainder"/> of a state from one read or write until the next write. It is attached to the ETag's string,
/// which is the only object that journals, transactions and ordinary grains all hand back.
/// </summary>
internal static class Remainders
{
    private static readonly ConditionalWeakTable<string, Remainder> ByETag = [];

    /// <summary>Returns the text of the ETag.</summary>
    public static string? Remember(IGrainContext? activation, string key, StateETag etag, Remainder remainder)
    {
        if (activation is not null)
        {
            if (activation.GetComponent<SeenStates>() is not { } seen)
            {
                activation.SetComponent(seen = []);
            }

            seen.Add(key);
        }

        if (remainder == Remainder.None || etag.Text is not { } text)
        {
            return etag.Text;
        }

        var unique = new string(text);
        ByETag.Add(unique, remainder);
        return unique;
    }

    /// <summary>Null if the activation has migrated here with its state. The other silo may run another version of the class.</summary>
    public static Remainder? Find(IGrainContext? activation, string key, string? etag)
    {
        if (string.IsNullOrEmpty(etag))
        {
            return Remainder.None;
        }

        if (ByETag.TryGetValue(etag, out var remainder))
        {
            return remainder;
        }

        return activation is null || activation.GetComponent<SeenStates>()?.Contains(key) == true ? Remainder.None : null;
    }

    private sealed class SeenStates : HashSet<string>;
}
