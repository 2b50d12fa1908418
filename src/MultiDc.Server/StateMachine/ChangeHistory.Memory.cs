using System.Runtime.InteropServices;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// Decides whether remembered keys and values are copied. They are parts of arrays that may contain much more: other entries of a message,
/// or the rest of a batch that ran only partly. If one addition remembers most of an array, the array is kept. Its whole size counts for
/// the last change that uses it, because it becomes free when that is forgotten. Otherwise the parts are copied, and the array becomes
/// free. The newest revision is never forgotten, so it is added separately.
/// </summary>
internal sealed partial class ChangeHistory
{
    // Up to this much unused memory is not worth a copy.
    private const int MaxBesidesBytes = 256;

    // For each array behind the changes that are being added: how much of it they use, and how many of its parts are not added yet.
    private readonly Dictionary<byte[], Use> uses = new(ReferenceEqualityComparer.Instance);

    private record struct Use(int Bytes, int PartsLeft);

    private long AppendTogether(IReadOnlyList<Change> changes, int from, int to)
    {
        for (var i = from; i < to; i++)
        {
            NoteUse(changes[i].Key);
            NoteUse(changes[i].Value.GetValueOrDefault());
        }

        var added = 0L;
        for (var i = from; i < to; i++)
        {
            var change = Hold(changes[i]);
            Append(change);
            added += change.SizeBytes;
        }

        uses.Clear();
        return added;
    }

    private void NoteUse(ReadOnlyMemory<byte> part)
    {
        if (ArrayOf(part) is { } array)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(uses, array, out _);
            use = new(use.Bytes + part.Length, use.PartsLeft + 1);
        }
    }

    private Change Hold(Change change)
    {
        var held = 0;
        var key = Hold(change.Key, ref held);
        var value = change.Value is { } present ? Hold(present, ref held) : (ReadOnlyMemory<byte>?)null;
        return change with { Key = key, Value = value, HeldBytes = held };
    }

    private ReadOnlyMemory<byte> Hold(ReadOnlyMemory<byte> part, ref int held)
    {
        if (part.IsEmpty)
        {
            return ReadOnlyMemory<byte>.Empty;
        }

        if (ArrayOf(part) is { } array)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrNullRef(uses, array);
            if (array.Length - use.Bytes <= Math.Max(MaxBesidesBytes, use.Bytes))
            {
                held += --use.PartsLeft == 0 ? array.Length : 0;
                return part;
            }
        }

        held += part.Length;
        return part.ToArray();
    }

    private static byte[]? ArrayOf(ReadOnlyMemory<byte> part) => !part.IsEmpty && MemoryMarshal.TryGetArray(part, out var segment) ? segment.Array : null;
}
