using MultiDc.Client.Locks;

namespace MultiDc.Client;

/// <summary>A client without a host. It is no wrapper, so it has all that a host's client has.</summary>
internal sealed partial class MultiDcClient : IMultiDcConnection
{
    private IAsyncDisposable? ownParts;
    private IMultiDcLocks? ownLocks;

    IMultiDcLocks IMultiDcConnection.Locks =>
        ownLocks ?? throw new InvalidOperationException("take IMultiDcLocks from the host's services");

    /// <summary>From now on, disposing of this client disposes of its parts.</summary>
    public IMultiDcConnection Owning(IAsyncDisposable parts, IMultiDcLocks locks)
    {
        (ownParts, ownLocks) = (parts, locks);
        return this;
    }

    // The parts include this client, so they call this again.
    ValueTask IAsyncDisposable.DisposeAsync()
    {
        Dispose();
        return Interlocked.Exchange(ref ownParts, null)?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
