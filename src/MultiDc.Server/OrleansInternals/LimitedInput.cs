using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using MultiDc.Client.OrleansInternals;
using PipeRead = System.IO.Pipelines.ReadResult;

namespace MultiDc.Server.OrleansInternals;

/// <summary>Decides which messages are refused. <c>head</c> is the first bytes of the message's head.</summary>
internal interface IMessageRules
{
    /// <summary>Why the message is refused before it has arrived. Null if it is not.</summary>
    string? FindSizeProblem(ReadOnlySpan<byte> head, int headBytes, int bodyBytes);

    /// <summary>Why the message is refused after it has arrived. Null if it is not.</summary>
    string? FindContentProblem(ReadOnlySpan<byte> head, ReadOnlySequence<byte> wholeHead, ReadOnlySequence<byte> body);

    /// <summary>The message that Orleans gets instead. Throws if the connection must end.</summary>
    byte[] CreateRefusal(ReadOnlySpan<byte> head, string problem);
}

/// <summary>Accounts for the message that a connection is receiving.</summary>
internal interface IMessageMemory
{
    /// <summary>Counts what has arrived of the message, and waits until more of it may be received.</summary>
    Task GrowAsync(ReadOnlySequence<byte> arrived, CancellationToken cancellationToken);

    /// <summary>Ends the message, if there is one.</summary>
    void Release();
}

/// <summary>
/// Shows Orleans only whole messages that the rules accept. The bytes of a refused message are dropped as they arrive.
/// <see cref="GuardedInput"/> describes the framing.
/// </summary>
/// <param name="inner">What the client sends.</param>
/// <param name="rules">The rules.</param>
/// <param name="memory">The connection's memory.</param>
internal sealed class LimitedInput(PipeReader inner, IMessageRules rules, IMessageMemory memory) : PipeReader, IDisposable
{
    public const int LengthsBytes = 2 * sizeof(int);

    private const int MaxGreetingBytes = 1024;

    // Most messages are smaller, and are too short to be nested dangerously.
    private const int UncheckedBytes = MessageScan.MaxTypeNameBytes;

    private ReadOnlySequence<byte> shown;
    private bool isGreeted;
    private bool showsRefusal;
    private long acceptedBytes;
    private long bytesToDrop;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<PipeRead> ReadAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var read = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
            var buffer = Drop(read.Buffer);
            var next = AcceptWholeMessages(buffer);
            if (acceptedBytes > 0 || read.IsCanceled || read.IsCompleted)
            {
                shown = buffer.Slice(0, acceptedBytes);
                return new(shown, read.IsCanceled, read.IsCompleted);
            }

            if (next.Refusal is { } refusal)
            {
                memory.Release();
                bytesToDrop = next.Bytes;
                inner.AdvanceTo(Drop(buffer).Start);
                showsRefusal = true;
                return new(new(refusal), isCanceled: false, isCompleted: false);
            }

            // While this waits, the connection stops receiving.
            await memory.GrowAsync(buffer, cancellationToken).ConfigureAwait(false);
            inner.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    public override bool TryRead(out PipeRead result) => throw new NotSupportedException("Orleans reads asynchronously");

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (showsRefusal)
        {
            showsRefusal = false;
            return;
        }

        acceptedBytes -= shown.Slice(0, consumed).Length;
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public void Dispose() => memory.Release();

    private static bool TryReadLength(ref SequenceReader<byte> reader, int max, out int length)
    {
        if (!reader.TryReadLittleEndian(out length))
        {
            return false;
        }

        if (length < 0 || length > max)
        {
            throw new InvalidDataException("the client does not speak as a client of Orleans does");
        }

        return true;
    }

    private ReadOnlySequence<byte> Drop(ReadOnlySequence<byte> buffer)
    {
        var count = Math.Min(bytesToDrop, buffer.Length);
        bytesToDrop -= count;
        return buffer.Slice(count);
    }

    // Returns the first message that is not accepted.
    private Message AcceptWholeMessages(ReadOnlySequence<byte> buffer)
    {
        var rest = buffer.Slice(acceptedBytes);
        while (true)
        {
            var next = isGreeted ? Inspect(rest) : InspectGreeting(rest);
            if (next.Refusal is not null || next.Bytes == 0 || next.Bytes > rest.Length)
            {
                return next;
            }

            memory.Release();
            isGreeted = true;
            acceptedBytes += next.Bytes;
            rest = rest.Slice(next.Bytes);
        }
    }

    private static Message InspectGreeting(ReadOnlySequence<byte> rest)
    {
        var reader = new SequenceReader<byte>(rest);
        return TryReadLength(ref reader, MaxGreetingBytes, out var length) ? new(sizeof(int) + length) : default;
    }

    private Message Inspect(ReadOnlySequence<byte> rest)
    {
        var reader = new SequenceReader<byte>(rest);
        if (!TryReadLength(ref reader, int.MaxValue, out var headBytes) || !TryReadLength(ref reader, int.MaxValue, out var bodyBytes))
        {
            return default;
        }

        var bytes = LengthsBytes + (long)headBytes + bodyBytes;
        if (bytes <= UncheckedBytes)
        {
            return new(bytes);
        }

        Span<byte> head = stackalloc byte[Math.Min(headBytes, MessageHead.MaxBytes)];
        if (reader.Remaining < head.Length)
        {
            return default;
        }

        rest.Slice(LengthsBytes, head.Length).CopyTo(head);
        var problem = rules.FindSizeProblem(head, headBytes, bodyBytes);
        if (problem is null && rest.Length >= bytes)
        {
            problem = rules.FindContentProblem(head, rest.Slice(LengthsBytes, headBytes), rest.Slice(bytes - bodyBytes, bodyBytes));
        }

        return new(bytes, problem is null ? null : rules.CreateRefusal(head, problem));
    }

    /// <param name="Bytes">Its size. Zero until enough of it has arrived to decide about it.</param>
    /// <param name="Refusal">What Orleans gets instead. Null if it is not refused.</param>
    private readonly record struct Message(long Bytes, byte[]? Refusal = null);
}
