using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using PipeRead = System.IO.Pipelines.ReadResult;

namespace MultiDc.Routing.Compact;

/// <summary>Gives Orleans the bytes that the records stand for. It reads from the network only when Orleans has seen all of them.</summary>
/// <param name="network">Has the other side's greeting, and then its records.</param>
internal sealed class CompactInput(PipeReader network) : PipeReader
{
    private readonly Pipe decoded = CompactConnection.CreateBuffer();
    private volatile CompactDecoder? decoder;
    private bool isGreeted;

    /// <summary>True if the other side's greeting has arrived, and has the mark.</summary>
    public bool IsAgreed => decoder is not null;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<PipeRead> ReadAsync(CancellationToken cancellationToken = default)
    {
        PipeRead result;
        while (!decoded.Reader.TryRead(out result))
        {
            Take(await network.ReadAsync(cancellationToken).ConfigureAwait(false));
        }

        return result;
    }

    public override bool TryRead(out PipeRead result) => throw new NotSupportedException("Orleans reads asynchronously");

    public override void AdvanceTo(SequencePosition consumed) => decoded.Reader.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => decoded.Reader.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => network.CancelPendingRead();

    public override void Complete(Exception? exception = null) => network.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => network.CompleteAsync(exception);

    private void Take(PipeRead read)
    {
        var rest = read.Buffer;
        var hasPaused = false;
        try
        {
            hasPaused = Decode(ref rest);
        }
        finally
        {
            network.AdvanceTo(rest.Start, hasPaused ? rest.Start : rest.End);
        }

        CompactConnection.Publish(decoded);
        if (read.IsCanceled)
        {
            decoded.Reader.CancelPendingRead();
        }

        if (read.IsCompleted && !hasPaused)
        {
            decoded.Writer.Complete();
        }
    }

    // True if the decoder has paused.
    private bool Decode(ref ReadOnlySequence<byte> rest)
    {
        if (!isGreeted)
        {
            if (CompactGreeting.Find(rest) is not { } greeting)
            {
                return false;
            }

            decoded.Writer.Write(CompactGreeting.RemoveMark(greeting));
            decoder = CompactGreeting.HasMark(greeting) ? new(decoded.Writer) : null;
            rest = rest.Slice(greeting.Length);
            isGreeted = true;
        }

        if (decoder is null)
        {
            CompactConnection.Copy(rest, decoded.Writer);
            rest = rest.Slice(rest.End);
            return false;
        }

        var reader = new SequenceReader<byte>(rest);
        var hasPaused = decoder.Decode(ref reader);
        rest = reader.UnreadSequence;
        return hasPaused;
    }
}
