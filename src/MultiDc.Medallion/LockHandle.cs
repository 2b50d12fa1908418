using Medallion.Threading;
using MultiDc.Client;
using MultiDc.Client.Integrations;
using MultiDc.Client.Locks;

namespace MultiDc.Medallion;

/// <summary>A held lock, as the library's callers expect it.</summary>
internal sealed class LockHandle : IDistributedSynchronizationHandle
{
    private readonly IHeldLock held;

    // MultiDc's own token is also cancelled by a release. The library's is not.
    private readonly CancellationTokenSource lost = new();
    private readonly CancellationTokenRegistration losing;
    private int isDisposed;

    public LockHandle(IHeldLock held)
    {
        this.held = held;

        // The callback must not refer to this handle, or a forgotten one would never be collected.
        losing = held.Lost.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), lost);
    }

    /// <summary>Releases a forgotten lock, which would be renewed without end. Whoever has kept the token learns of the loss.</summary>
    ~LockHandle() => ThreadPool.UnsafeQueueUserWorkItem(static held => _ = held.DisposeAsync().AsTask(), held, preferLocal: false);

    public IHeldLock Held
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref isDisposed) != 0, this);
            return held;
        }
    }

    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref isDisposed) != 0, this);
            return lost.Token;
        }
    }

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        try
        {
            Blocking.Wait(() => DisposeAsync().AsTask());
        }
        catch (MultiDcOutcomeUnknownException)
        {
            // The pool is starved, and the release goes on. As after any release that fails, the caller can do nothing about it.
        }
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (Interlocked.Exchange(ref isDisposed, 1) == 0)
        {
            losing.Unregister();
            await held.DisposeAsync().ConfigureAwait(false);
        }
    }
}
