using Microsoft.Extensions.Hosting;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>
/// Knows one record of the ring's shard that says who may do what. A majority keeps it there. Every silo reads it again and again, and
/// remembers the last one, also in its store. So it holds while the ring's shard cannot be reached.
/// </summary>
/// <param name="key">The key of the record in the ring's shard.</param>
/// <param name="what">What the record holds, for messages, such as <c>the rights of users</c>.</param>
/// <param name="empty">The record before the first change, with version 0.</param>
/// <param name="options">The options of the silo.</param>
/// <param name="shards">Reaches the ring's shard.</param>
/// <param name="stored">The copy in the silo's store.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal abstract partial class RecordKeeper<T>(
    byte[] key, string what, T empty, MultiDcOptions options, SystemShards shards, LastCopy<T> stored, TimeProvider time, ILogger logger)
    : BackgroundService, IHostedLifecycleService
    where T : class, IKeptRecord<T>
{
    private const int MaxChangeAttempts = 16;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // A change must reach all silos within three seconds.
    private static readonly TimeSpan LongestPeriod = TimeSpan.FromSeconds(1);

    private readonly TimeSpan period = options.RingRefreshPeriod < LongestPeriod ? options.RingRefreshPeriod : LongestPeriod;
    private readonly Lock learning = new();
    private readonly TaskCompletionSource ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile T? known;
    private string? trouble;

    /// <summary>Whether this silo checks rights.</summary>
    public AccessMode Mode => options.Access.Mode;

    /// <summary>
    /// False until the silo has read the record, or has tried to and goes by its last copy. That one may have what was revoked while the
    /// silo did not run. So until then, nobody must go by it.
    /// </summary>
    public bool IsReady => ready.Task.IsCompleted;

    /// <summary>Ends when <see cref="IsReady"/> becomes true.</summary>
    public Task WhenReady => ready.Task;

    private T Known => known ?? empty;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        if (Mode == AccessMode.Off)
        {
            return;
        }

        try
        {
            if (await stored.GetAsync().AsTask().WaitAsync(Patience, time, cancellationToken) is { } last)
            {
                Learn(last);
            }
        }
        catch (Exception exception)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // A store on a server may be away. The ring's shard has the record too.
            Report(exception.Message);
        }
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Reads the record from the ring's shard, changes it and writes it back.</summary>
    /// <param name="change">Returns the same record if there is nothing to change.</param>
    /// <param name="along">Plans a change of another record, which is stored in the same write.</param>
    /// <returns>Applied if the records are as wanted now, and whether any was changed.</returns>
    public async Task<(WriteResult Outcome, bool HasChanged)> ChangeAsync(Func<T, T> change, Func<Task<RecordChange>>? along = null)
    {
        for (var attempt = 0; attempt < MaxChangeAttempts; attempt++)
        {
            List<RecordChange> plans = [await PlanAsync(change)];
            if (along is not null)
            {
                plans.Add(await along());
            }

            if (plans.Find(static plan => plan.Refusal is not null)?.Refusal is { } refusal)
            {
                return (refusal, false);
            }

            var changes = plans.FindAll(static plan => plan.After is not null);
            WriteResult outcome = new Applied(plans[0].Before?.ModifyRevision ?? default);
            if (changes.Count > 0)
            {
                outcome = await shards.Router.WriteAsync(ShardId.Ring, shards.RingPlaces, RecordChange.Combine(changes), Patience);
            }

            if (outcome is Rejected { Reason: RejectionReason.PreconditionFailed } or AppliedBatch { Succeeded: false })
            {
                continue;
            }

            if (outcome is not Applied)
            {
                return (outcome, false);
            }

            plans.ForEach(static plan => plan.Learn());
            return (outcome, changes.Count > 0);
        }

        var busy = $"{what} were changed by others {MaxChangeAttempts} times in a row. Try again";
        return (new Rejected(RejectionReason.Overloaded, busy), false);
    }

    /// <summary>Reads the record from the ring's shard, and plans its change without storing it.</summary>
    public async Task<RecordChange> PlanAsync(Func<T, T> change)
    {
        var read = await shards.Router.ReadAsync(ShardId.Ring, shards.RingPlaces, key, Patience);
        if (read is not ReadServed { Entry: var entry })
        {
            return RecordChange.Refused(RejectionReason.Unavailable, ((ReadRejected)read).Detail);
        }

        T before;
        try
        {
            before = entry is null ? empty : Deserialize(entry.Value.Span);
        }
        catch (FormatException exception)
        {
            if (Known.Version == 0 || IsOfLaterFormat(entry!.Value.Span))
            {
                return RecordChange.Refused(RejectionReason.Unavailable, exception.Message);
            }

            // All silos go by the last good record. The next change repairs the stored one.
            before = Known;
        }

        var after = change(before);
        if (after.Version == before.Version)
        {
            return new(key, entry, null, () => Learn(before));
        }

        // The stored record may be an old one that was restored. Silos use only a newer one than they know.
        after = after.WithVersion(Math.Max(after.Version, Known.Version + 1));
        var text = Serialize(after);
        if (DescribeExcess(after, text.Length) is { } full)
        {
            return RecordChange.Refused(RejectionReason.LimitReached, full);
        }

        return new(key, entry, text, () => Learn(after));
    }

    /// <summary>Gets each record that is newer than all before it.</summary>
    protected abstract void Use(T record);

    /// <summary>Why a record is too large. Null if it is not.</summary>
    protected abstract string? DescribeExcess(T record, int sizeBytes);

    protected abstract byte[] Serialize(T record);

    /// <exception cref="FormatException">The bytes are no record, or have a later format.</exception>
    protected abstract T Deserialize(ReadOnlySpan<byte> bytes);

    /// <summary>True if a later version of the product has written the bytes.</summary>
    protected abstract bool IsOfLaterFormat(ReadOnlySpan<byte> bytes);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (Mode == AccessMode.Off)
        {
            return;
        }

        var polled = shards.Poll(key, Patience);
        using var timer = new PeriodicTimer(period, time);
        do
        {
            try
            {
                var read = await polled.ReadAsync(stoppingToken);
                if (read is not ReadServed { Entry: var entry })
                {
                    UseLastCopy();
                    Report("the ring's shard does not answer");
                    continue;
                }

                var record = entry is null ? empty : Deserialize(entry.Value.Span);
                Learn(record);
                ready.TrySetResult();
                trouble = null;
                await stored.KeepAsync(record).AsTask().WaitAsync(Patience, time, stoppingToken);
            }
            catch (Exception exception)
            {
                stoppingToken.ThrowIfCancellationRequested();
                UseLastCopy();
                Report(exception.Message);
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    private void UseLastCopy()
    {
        if (Known.Version > 0)
        {
            ready.TrySetResult();
        }
    }

    // Two readings may end in the opposite order.
    private void Learn(T record)
    {
        lock (learning)
        {
            if (record.Version > Known.Version)
            {
                Use(record);
                known = record;
            }
        }
    }

    // Log it once, not at every reading.
    private void Report(string reason)
    {
        if (trouble != reason)
        {
            trouble = reason;
            LogNotRead(logger, what, reason, Known.Version);
        }
    }

    [LoggerMessage(1240, LogLevel.Warning, "Cannot read or save {What}: {Reason}. The silo goes by those that it knows, version {Version}")]
    private static partial void LogNotRead(ILogger logger, string what, string reason, ulong version);
}

/// <summary>A record of a <see cref="RecordKeeper{T}"/>.</summary>
internal interface IKeptRecord<out T>
{
    /// <summary>Grows with each change.</summary>
    ulong Version { get; }

    T WithVersion(ulong version);
}
