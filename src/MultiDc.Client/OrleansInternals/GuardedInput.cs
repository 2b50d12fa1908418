using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using PipeRead = System.IO.Pipelines.ReadResult;

namespace MultiDc.Client.OrleansInternals;

/// <summary>
/// What a client sends, for Orleans. Orleans sees a message only after its beginning was checked.
/// <code>
/// length (4, little-endian) and bytes of the greeting; then messages: length of the head (4), length of the body (4), head, body
/// </code>
/// </summary>
/// <param name="inner">What the client sends.</param>
/// <param name="check">Checks the first bytes of a message's head. Throws if the connection must end.</param>
/// <param name="delay">Can put a check off.</param>
internal sealed class GuardedInput(PipeReader inner, GuardedInput.Check check, GuardedInput.Delay? delay = null) : PipeReader
{
    private const int MaxGreetingBytes = 1024;

    private ReadOnlySequence<byte> shown;
    private bool isGreeted;

    // Both count from the first byte that Orleans has not consumed.
    private long checkedBytes;
    private long examinedBytes;

    /// <summary>Checks the first bytes of a message's head.</summary>
    public delegate void Check(ReadOnlySpan<byte> head);

    /// <summary>Returns what to wait for before a message is checked. Null if it can be checked now.</summary>
    public delegate Task? Delay(ReadOnlySpan<byte> head);

    /// <summary>Runs the rest of a gateway's connection behind the check.</summary>
    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, Check check, Delay? delay = null)
    {
        var open = connection.Transport;
        connection.Transport = new Guarded(new GuardedInput(open.Input, check, delay), open.Output);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = open;
        }
    }

    public override async ValueTask<PipeRead> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var read = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (CheckAll(read.Buffer, delay) is { } pending)
            {
                await pending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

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
        _ = CheckAll(read.Buffer, null);
        shown = read.Buffer.Slice(0, Math.Min(checkedBytes, read.Buffer.Length));
        result = new(shown, read.IsCanceled, read.IsCompleted);
        return shown.Length > examinedBytes || read.IsCanceled || read.IsCompleted;
    }

    // Returns what to wait for, if it has stopped at a message that is put off.
    private Task? CheckAll(ReadOnlySequence<byte> all, Delay? putOff)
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
                    return null;
                }

                rest.Slice(0, sizeof(int)).CopyTo(lengths);
                var greetingLength = sizeof(int) + LengthOf(lengths, MaxGreetingBytes);
                if (rest.Length < greetingLength)
                {
                    return null;
                }

                if (MessageHead.GreetsAsSilo(rest.Slice(0, greetingLength).ToArray()))
                {
                    throw new InvalidDataException("the client greets in the name of a silo");
                }

                checkedBytes += greetingLength;
                isGreeted = true;
                continue;
            }

            if (rest.Length < lengths.Length)
            {
                return null;
            }

            rest.Slice(0, lengths.Length).CopyTo(lengths);
            var (headLength, bodyLength) = (LengthOf(lengths, int.MaxValue), LengthOf(lengths[sizeof(int)..], int.MaxValue));
            var checkedLength = Math.Min(headLength, head.Length);
            if (rest.Length < lengths.Length + checkedLength)
            {
                return null;
            }

            rest.Slice(lengths.Length, checkedLength).CopyTo(head);
            if (putOff?.Invoke(head[..checkedLength]) is { } pending)
            {
                return pending;
            }

            check(head[..checkedLength]);
            checkedBytes += lengths.Length + (long)headLength + bodyLength;
        }

        return null;
    }

    private static int LengthOf(ReadOnlySpan<byte> bytes, int max) =>
        BinaryPrimitives.ReadInt32LittleEndian(bytes) is >= 0 and var length && length <= max ? length
            : throw new InvalidDataException("the client does not speak as a client of Orleans does");

    private sealed class Guarded(PipeReader input, PipeWriter output) : IDuplexPipe
    {
        public PipeReader Input => input;

        public PipeWriter Output => output;
    }
}
