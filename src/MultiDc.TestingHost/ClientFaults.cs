using System.Collections.Concurrent;
using MultiDc.Grains;

namespace MultiDc.TestingHost;

/// <summary>
/// Decides which calls of a client of <see cref="InMemoryMultiDc"/> fail. A fault is what the application gets after the client's own
/// retries, and it comes at once. For each call, the first of these decides: <see cref="IsUnavailable"/>, the faults that wait for the next
/// call, the callback. Safe for concurrent use.
/// </summary>
public sealed class ClientFaults
{
    internal const string Detail = "the test has asked for this fault";

    private readonly ConcurrentQueue<WriteFault> nextWrites = new();
    private readonly ConcurrentQueue<RejectionReason> nextReads = new();
    private readonly ConcurrentQueue<Func<Task<WriteResult>>> late = new();
    private TaskCompletionSource? outage;

    /// <summary>
    /// While true, the client reaches no datacenter. Calls are rejected as <see cref="RejectionReason.Unavailable"/>. Watches return
    /// nothing until it is false again, and then miss nothing. A watch with a time limit fails instead of its next batch.
    /// </summary>
    public bool IsUnavailable
    {
        get => Volatile.Read(ref outage) is not null;
        set
        {
            if (value)
            {
                Interlocked.CompareExchange(ref outage, new(TaskCreationOptions.RunContinuationsAsynchronously), null);
            }
            else
            {
                Interlocked.Exchange(ref outage, null)?.SetResult();
            }
        }
    }

    /// <summary>Called with the keyspace and the operation of every write. Returns its fault, or null for none.</summary>
    public Func<string, WriteOperation, WriteFault?>? OnWrite { get; set; }

    /// <summary>
    /// Called with the keyspace and the key or prefix of every read, scan, count and watch. Returns why it is rejected, or null.
    /// </summary>
    public Func<string, ReadOnlyMemory<byte>, RejectionReason?>? OnRead { get; set; }

    internal Task Available => Volatile.Read(ref outage)?.Task ?? Task.CompletedTask;

    /// <summary>Gives these faults to the next writes, one each. Locks write too, also when they renew their leases.</summary>
    public void NextWrites(params IEnumerable<WriteFault> faults)
    {
        ArgumentNullException.ThrowIfNull(faults);
        foreach (var fault in faults)
        {
            nextWrites.Enqueue(fault ?? throw new ArgumentException("a fault is null; use WriteFault.None", nameof(faults)));
        }
    }

    /// <summary>Rejects the next reads, scans or counts for these reasons, one each. Watches take none of them.</summary>
    public void NextReads(params IEnumerable<RejectionReason> reasons)
    {
        ArgumentNullException.ThrowIfNull(reasons);
        foreach (var reason in reasons)
        {
            nextReads.Enqueue(reason);
        }
    }

    internal ReadRejected? RejectRead(string keyspace, ReadOnlyMemory<byte> key)
    {
        var asked = OnRead?.Invoke(keyspace, key);
        var reason = IsUnavailable ? RejectionReason.Unavailable : nextReads.TryDequeue(out var next) ? next : asked;
        return reason is { } found ? new(found, Detail) : null;
    }

    internal async Task<WriteResult> WriteAsync(string keyspace, WriteOperation operation, Func<CancellationToken, Task<WriteResult>> send,
        CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var asked = OnWrite?.Invoke(keyspace, operation);
        if (IsUnavailable)
        {
            return new Rejected(RejectionReason.Unavailable, Detail);
        }

        var fault = nextWrites.TryDequeue(out var next) ? next : asked ?? WriteFault.None;
        if (fault == WriteFault.Late)
        {
            late.Enqueue(() => send(CancellationToken.None));
        }

        var result = await fault.RunAsync(() => send(cancellationToken)).WaitAsync(cancellationToken).ConfigureAwait(false);
        while (fault != WriteFault.Late && late.TryDequeue(out var arrive))
        {
            await arrive().ConfigureAwait(false);
        }

        return result;
    }
}
