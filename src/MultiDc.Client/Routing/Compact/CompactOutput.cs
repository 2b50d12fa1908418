using System.Buffers;
using System.IO.Pipelines;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.Routing.Compact;

/// <summary>Collects Orleans' messages, and encodes them when Orleans flushes. It runs on the caller's thread.</summary>
/// <param name="network">Gets the records.</param>
/// <param name="isAgreed">Whether the other side reads records. Orleans sends no message before both sides have greeted.</param>
/// <param name="bodies">Null if all bodies are private.</param>
internal sealed class CompactOutput(PipeWriter network, Func<bool> isAgreed, BodyRule? bodies) : PipeWriter
{
    // The rest of a larger message is private.
    private const int MaxDividedBytes = 64 * 1024;

    private readonly Pipe written = CompactConnection.CreateBuffer();
    private readonly CompactEncoder encoder = new(network);
    private readonly MessageParts parts = new();
    private bool hasGreeted;

    public override Memory<byte> GetMemory(int sizeHint = 0) => written.Writer.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => written.Writer.GetSpan(sizeHint);

    public override void Advance(int bytes) => written.Writer.Advance(bytes);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        EncodeWritten();
        return network.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => network.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => network.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => network.CompleteAsync(exception);

    private void EncodeWritten()
    {
        CompactConnection.Publish(written);
        if (!written.Reader.TryRead(out var read))
        {
            return;
        }

        var rest = read.Buffer;
        if (!hasGreeted && CompactGreeting.Find(rest) is [_, ..] greeting)
        {
            network.Write(CompactGreeting.AddMark(greeting));
            rest = rest.Slice(greeting.Length);
            hasGreeted = true;
        }

        while (hasGreeted && MessageHead.TryTakeMessage(ref rest, out var message))
        {
            if (isAgreed())
            {
                Encode(message);
            }
            else
            {
                CompactConnection.Copy(message, network);
            }
        }

        written.Reader.AdvanceTo(rest.Start, rest.End);
    }

    private void Encode(ReadOnlySequence<byte> message)
    {
        var length = (int)Math.Min(message.Length, MaxDividedBytes);
        var rented = ArrayPool<byte>.Shared.Rent(length);
        var beginning = rented.AsSpan(0, length);
        message.Slice(0, length).CopyTo(beginning);
        MessageHead.Divide(beginning, parts, bodies);
        var at = 0;
        for (var i = 0; i < parts.Count; i++)
        {
            var (kind, end) = parts[i];
            switch (kind)
            {
                case PartKind.Public:
                    encoder.WritePublic(beginning[at..end]);
                    break;
                case PartKind.Credential:
                    encoder.WriteCredential(beginning[at..end]);
                    break;
                default:
                    encoder.WritePrivate(new(rented, at, end - at));
                    break;
            }

            at = end;
        }

        encoder.WritePrivate(message.Slice(at));
        ArrayPool<byte>.Shared.Return(rented);
    }
}
