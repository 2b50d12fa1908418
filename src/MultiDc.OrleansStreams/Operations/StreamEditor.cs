using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>A stream's head as an operator has read it.</summary>
internal sealed record ReadHead(KeyValueEntry Entry, StreamHead Head);

/// <summary>
/// Changes the keys of one stream, whether or not the application is running. Each change also rewrites the stream's claim. An active
/// stream then loses it, cannot write what it has in memory, and is loaded again.
/// </summary>
/// <param name="keyspace">Its reads must be linearizable.</param>
/// <param name="keys">The application's keys.</param>
/// <param name="stream">The stream.</param>
internal sealed class StreamEditor(MultiDcKeyspace keyspace, StreamKeys keys, StreamName stream)
{
    private const int MaxAttempts = 10;
    private const int KeysPerBatch = 100;

    public string Tag { get; } = StreamKeys.TagOf(stream);

    /// <summary>Repeats an attempt until no activation has interfered with it.</summary>
    /// <exception cref="MultiDcRejectedException">The stream changes too often.</exception>
    public async Task RepeatAsync(Func<Task<bool>> attempt)
    {
        for (var attempts = 1; !await attempt(); attempts++)
        {
            if (attempts == MaxAttempts)
            {
                throw new MultiDcRejectedException(
                    RejectionReason.PreconditionFailed, $"stream '{stream}' keeps changing. Stop its producers, and rerun the command");
            }
        }
    }

    public async Task<ReadHead?> ReadHeadAsync(CancellationToken stop) =>
        await keyspace.GetEntryAsync(keys.Head(Tag), stop) is { } entry ? new(entry, StoredValue.JsonOf<StreamHead>(entry)) : null;

    public async Task RemoveSubscriptionsAsync(IEnumerable<Guid> subscriptions, CancellationToken stop)
    {
        foreach (var some in subscriptions.Chunk(KeysPerBatch))
        {
            var deletions = Array.ConvertAll(some, id => Do.Delete(keys.Subscription(Tag, id)));
            await RepeatAsync(async () => await ReadHeadAsync(stop) is not { } head || await TryChangeAsync(head, [], deletions, stop));
        }
    }

    /// <summary>Also marks the stream as due, so that the application continues from the change. False if a condition has failed.</summary>
    public Task<bool> TryChangeAsync(ReadHead read, Compare[] conditions, IEnumerable<WriteOperation> changes, CancellationToken stop)
    {
        // The head of a busy stream changes faster than an operator can compare it, but its mark stays.
        if (read.Head.Due == DueMinutes.Now)
        {
            return TryWriteAsync([When.Exists(keys.Mark(stream, DueMinutes.Now)), .. conditions], changes, stop);
        }

        var mark = Do.PutBytes(keys.Mark(stream, DueMinutes.Now), StoredValue.OfJson(new StreamAddress(stream.Text)));
        var head = Do.PutBytes(keys.Head(Tag), StoredValue.OfJson(read.Head with { Due = DueMinutes.Now }));
        return TryWriteAsync([IsUnchanged(read), .. conditions], [head, mark, .. DeleteMark(read), .. changes], stop);
    }

    /// <summary>Makes the head say that all events are deleted. False if it has changed.</summary>
    public Task<bool> TryEmptyAsync(ReadHead read, CancellationToken stop)
    {
        var empty = read.Head with { Deleted = read.Head.Last, DeletedEvents = read.Head.Events, DeletedBytes = read.Head.Bytes };
        return TryWriteAsync([IsUnchanged(read)], [Do.PutBytes(keys.Head(Tag), StoredValue.OfJson(empty))], stop);
    }

    /// <summary>False if the head has changed.</summary>
    public Task<bool> TryDeleteHeadAsync(ReadHead read, CancellationToken stop) =>
        TryWriteAsync([IsUnchanged(read)], [Do.Delete(keys.Head(Tag)), .. DeleteMark(read)], stop);

    private Compare IsUnchanged(ReadHead read) => Conditions.Unchanged(keys.Head(Tag), read.Entry);

    private WriteOperation[] DeleteMark(ReadHead read) => read.Head.Due is { } due ? [Do.Delete(keys.Mark(stream, due))] : [];

    // An activation claims its stream before it loads it. So it either loses its claim here, or sees the change.
    private async Task<bool> TryWriteAsync(Compare[] conditions, IEnumerable<WriteOperation> changes, CancellationToken stop)
    {
        var key = keys.Claim(Tag);
        var claim = await keyspace.GetEntryAsync(key, stop);

        // A claim that expires only reserves the stream for a cluster.
        WriteOperation[] revocation = claim is { Lease.IsNone: true } ? [Do.PutBytes(key, claim.Value)] : [];
        return (await keyspace.BatchAsync([Conditions.Unchanged(key, claim), .. conditions], [.. revocation, .. changes], stop)).Succeeded;
    }
}
