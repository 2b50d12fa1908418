using System.IO.Pipelines;

namespace MultiDc.Routing.Links;

/// <summary>Reports each time that bytes have been read from a connection, even if they are only a part of a message.</summary>
internal sealed class WatchedInput(IDuplexPipe inner, Action received) : PipeReader, IDuplexPipe
{
    public PipeReader Input => this;

    public PipeWriter Output => inner.Output;

    public override ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        inner.Input.ReadAsync(cancellationToken);

    public override bool TryRead(out System.IO.Pipelines.ReadResult result) => inner.Input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        received();
        inner.Input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.Input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Input.Complete(exception);
}
