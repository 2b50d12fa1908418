using System.Buffers;
using System.Runtime.CompilerServices;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>
/// Stops Orleans' serializer before a long chain of objects overflows the stack, which would end the process. That serializer has no depth
/// limit, so this buffer hands out small pieces, and checks the stack and the size whenever it is asked for the next one.
/// </summary>
internal sealed class DepthLimitedBuffer : IBufferWriter<byte>
{
    private const int PieceBytes = 256;

    // A small part of any thread's stack, because the reader may need more and cannot be stopped.
    private const int MaxStackBytes = 96 * 1024;

    private readonly ArrayBufferWriter<byte> buffer = new();
    private readonly long start = StackPosition();

    public ReadOnlyMemory<byte> Written => buffer.WrittenMemory;

    public void Advance(int count) => buffer.Advance(count);

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (Math.Abs(start - StackPosition()) > MaxStackBytes)
        {
            throw new InsufficientExecutionStackException("Its objects are nested too deeply.");
        }

        StateTooLargeException.ThrowIfExceeded(Math.Max(buffer.WrittenCount, sizeHint));
        var length = Math.Max(sizeHint, PieceBytes);
        return buffer.GetMemory(length)[..length];
    }

    private static long StackPosition()
    {
        byte local = 0;
        return Unsafe.ByteOffset(ref Unsafe.NullRef<byte>(), ref local);
    }
}
