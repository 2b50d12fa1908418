using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using PipeRead = System.IO.Pipelines.ReadResult;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// What a client sends, for Orleans. Orleans sees a message only after its beginning was checked.
/// <code>
/// length (4, little-endian) and bytes of the greeting; then messages: length of the head (4), length of the body (4), head, body
/// </code>
/// </summary>
/// <param name="inner">What the client sends.</param>
/// <param name="check">Checks the first bytes of a message's head. Throws if the connection must end.</param>
internal sealed class GuardedInput(PipeReader inner, GuardedInput.Check check) : PipeReader
{
    private const int MaxGreetingBytes = 1024;

    private ReadOnlySequence<byte> shown;
    private bool isGreeted;

    // Both count from the first byte that Orleans has not consumed.
    private long checkedBytes;
    private long examinedBytes;

    /// <summary>Checks the first bytes of a message's head.</summary>
    public delegate void Check(ReadOnlySpan<byte> head);

    public override async ValueTask<PipeRead> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var read = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (TryShow(read, out var result))
            {
                return result;
            }

            inner.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    public override bool TryRead(out PipeRead result)
    {
        result = default;
        if (!inner.TryRead(out var read))
        {
            return false;
        }

        if (TryShow(read, out result))
        {
            return true;
        }

        inner.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var length = shown.Slice(0, consumed).Length;
        checkedBytes -= length;
        examinedBytes = shown.Slice(0, examined).Length - length;
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    // False if Orleans has seen all of it before.
    private bool TryShow(PipeRead read, out PipeRead result)
    {
        CheckAll(read.Buffer);
        shown = read.Buffer.Slice(0, Math.Min(checkedBytes, read.Buffer.Length));
        result = new(shown, read.IsCanceled, read.IsCompleted);
        return shown.Length > examinedBytes || read.IsCanceled || read.IsCompleted;
    }

    private void CheckAll(ReadOnlySequence<byte> all)
    {
        Span<byte> lengths = stackalloc byte[2 * sizeof(int)];
        Span<byte> head = stackalloc byte[MessageHead.MaxBytes];
        while (all.Length > checkedBytes)
        {
            var rest = all.Slice(checkedBytes);
            if (!isGreeted)
            {
                if (rest.Length < sizeof(int))
                {
                    return;
                }

                rest.Slice(0, sizeof(int)).CopyTo(lengths);
                checkedBytes += sizeof(int) + LengthOf(lengths, MaxGreetingBytes);
                isGreeted = true;
                continue;
            }

            if (rest.Length < lengths.Length)
            {
                return;
            }

            rest.Slice(0, lengths.Length).CopyTo(lengths);
            var (headLength, bodyLength) = (LengthOf(lengths, int.MaxValue), LengthOf(lengths[sizeof(int)..], int.MaxValue));
            var checkedLength = Math.Min(headLength, head.Length);
            if (rest.Length < lengths.Length + checkedLength)
            {
                return;
            }

            rest.Slice(lengths.Length, checkedLength).CopyTo(head);
            check(head[..checkedLength]);
            checkedBytes += lengths.Length + (long)headLength + bodyLength;
        }
    }

    private static int LengthOf(ReadOnlySpan<byte> bytes, int max) =>
        BinaryPrimitives.ReadInt32LittleEndian(bytes) is >= 0 and var length && length <= max ? length
            : throw new InvalidDataException("the client does not speak as a client of Orleans does");
}
