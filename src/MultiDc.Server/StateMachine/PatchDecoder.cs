using MultiDc.Grains;
using MultiDc.Server.StateMachine.Zstandard;

namespace MultiDc.Server.StateMachine;

/// <summary>Computes the value that a patch describes. Pure. Its verdict on every input is part of the replicated contract.</summary>
internal static class PatchDecoder
{
    /// <summary>Null if the patch is damaged, or was made for another value.</summary>
    public static byte[]? TryExpand(PatchOperation patch, ReadOnlyMemory<byte> present)
    {
        if (patch.Length is < 0 or > KeyLimits.MaxValueBytes || patch.Delta.Length < PatchOperation.HeaderBytes)
        {
            return null;
        }

        var frame = patch.Delta;
        var head = FieldBytes.ReadInt32(ref frame);
        var tail = FieldBytes.ReadInt32(ref frame);
        if (head < 0 || tail < 0 || (long)head + tail > Math.Min(present.Length, patch.Length))
        {
            return null;
        }

        var value = new byte[patch.Length];
        present[..head].CopyTo(value);
        present[^tail..].CopyTo(value.AsMemory(^tail..));
        var isDecoded = FrameDecoder.TryDecode(frame.Span, present[head..^tail], value.AsMemory(head..^tail));
        return isDecoded && PatchOperation.HashOf(value) == patch.Hash ? value : null;
    }
}
