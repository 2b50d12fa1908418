using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Moves entries from grains' outboxes to a stream exactly once, although the two are in different shards. It appends the entries together
/// with a receipt, deletes them, and only then forgets the receipt. An outbox is never read while it has a receipt.
/// </summary>
internal sealed class OutboxIntake(StreamLoop stream)
{
    private const int MaxRememberedDeletions = 1024;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> open = [];

    // The revision of this activation's last deletion in each outbox. It is later than all deletions whose receipts are forgotten.
    private readonly Dictionary<string, ulong> deletions = [];
    private TimeSpan retryAt;
    private int waitingForLoad;
    private bool isLoaded;

    public bool IsBusy => open.Count > 0 || waitingForLoad > 0;

    /// <summary>If it succeeds, the stream has all entries that existed when it was called.</summary>
    public async Task<StreamReply> CollectAsync(StreamRequest.Collect request)
    {
        if (!isLoaded)
        {
            waitingForLoad++;
            var loaded = await stream.HandleAsync(new StreamRequest.Wake(HaveSilosChanged: false));
            waitingForLoad--;
            if (!loaded.IsDone)
            {
                return loaded;
            }
        }

        isLoaded = true;
        var receipts = stream.State.Receipts;
        var isFull = open.Count + receipts.Outboxes.Count(one => !open.Contains(one.Source)) >= StreamLimits.OpenOutboxes;
        if ((isFull && receipts.FindOutbox(request.Source) is null) || !open.Add(request.Source))
        {
            return new(ReplyStatus.Full, "it is already reading this outbox, or too many others");
        }

        try
        {
            return await MoveAsync(request.Source, request.After, request.Revision);
        }
        catch (Exception exception)
        {
            stream.LogFailure("read an outbox", exception);
            return new(ReplyStatus.Unknown, exception.Message);
        }
        finally
        {
            open.Remove(request.Source);
        }
    }

    /// <summary>Continues where a failure or a former activation has left a receipt.</summary>
    public void FinishInterrupted()
    {
        if (stream.Elapsed < retryAt)
        {
            return;
        }

        retryAt = stream.Elapsed + RetryPause;
        foreach (var receipt in stream.State.Receipts.Outboxes.Where(one => !open.Contains(one.Source)).ToArray())
        {
            CollectAsync(new(receipt.Source)).Ignore();
        }
    }

    private async Task<StreamReply> MoveAsync(string source, string? after, ulong written)
    {
        // After a failed commit, memory can have the receipt of entries that were never appended.
        if (!stream.IsRunning)
        {
            return new(ReplyStatus.Unavailable, "the stream is being deactivated");
        }

        if (stream.State.Receipts.FindOutbox(source) is { } left)
        {
            await DeleteAsync(left);
        }

        while (await stream.Store.ReadOutboxAsync(source, after, FindMinimum(source, written)) is { Append: { } append } page)
        {
            if (await stream.HandleAsync(append) is { IsDone: false } failure)
            {
                return failure;
            }

            await DeleteAsync(append.Receipt);
            after = append.Receipt.Entries[^1];
            if (!page.HasMore)
            {
                break;
            }
        }

        return StreamReply.Done;
    }

    // An older state could lack the new entries, or return deleted ones again.
    private ulong FindMinimum(string source, ulong written) =>
        written > 0 && deletions.TryGetValue(source, out var deleted) ? Math.Max(written, deleted) : 0;

    private async Task DeleteAsync(OutboxReceipt receipt)
    {
        var revision = await stream.Store.DeleteOutboxAsync(receipt);
        if (deletions.Count >= MaxRememberedDeletions)
        {
            deletions.Clear();
        }

        deletions[receipt.Source] = revision;
        stream.State.Receipts.Forget(receipt);
    }
}
