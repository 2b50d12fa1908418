using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Transactions;

/// <summary>
/// The reads of a replica beside transactions. A key that an intent writes may have its new value already, because the decider may have
/// committed. So a read that finds an intent in a state that is fresh enough waits for it. Any later state is fresh enough too.
/// </summary>
internal sealed class HeldReads(TransactionSetup setup, TransactionWaits waiting)
{
    private static readonly ReadRejected Held = new(RejectionReason.Overloaded, "a transaction holds the key") { MustWait = true };

    private OpenTransactions Open => setup.Pump.Open;

    public static string DescribeWait(Intent holder) =>
        $"a transaction holds a key, and has not ended in time. Shard {holder.Attempt.Decider} decides it, and needs a majority for that";

    /// <summary>Reads a key from a state that is fresh enough, or says that it must wait for <see cref="WaitAndGetAsync"/>.</summary>
    public async ValueTask<ReadResult> GetAsync(
        IReplicaState state, ReadOnlyMemory<byte> key, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level) =>
        level != ReadLevelKind.Local && Open.FindWriter(key) is not null
            ? Held
            : new ReadServed(await KeyValueReader.GetAsync(state, key), new(state.Applied.Value), staleness, datacenter, level);

    /// <summary>Waits for the intent that writes the key now, and reads the key then.</summary>
    public async Task<ReadResult> WaitAndGetAsync(
        ReadOnlyMemory<byte> key, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        using var place = waiting.TryEnter(key.Length);
        if (place is null)
        {
            return new ReadRejected(RejectionReason.Overloaded, waiting.Refusal);
        }

        for (Intent? awaited = null; ;)
        {
            var reading = setup.Pump.ReadOwnStateAsync<(ReadResult Result, Intent? Writer)>(
                async state => (await GetAsync(state, key, staleness, datacenter, ReadLevelKind.Local), Open.FindWriter(key)),
                static rejected => (rejected, null));
            if (!await limit.WaitAsync(reading, limit.Left))
            {
                return NotRead;
            }

            var (result, writer) = await reading;
            if (result is not ReadServed served)
            {
                return result;
            }

            // A later intent was prepared after the read began. The read takes effect just before that, and tells this revision.
            if (writer is null || writer.PreparedAt > awaited?.PreparedAt)
            {
                return served with { Level = level, Revision = writer is null ? served.Revision : new(writer.PreparedAt.Value - 1) };
            }

            awaited = writer;
            if (!await limit.WaitAsync(writer.Ended, limit.LeftToWait))
            {
                return Held with { Detail = DescribeWait(writer) };
            }
        }
    }

    /// <summary>Reads a page from a fresh state, or says that it must wait for <see cref="WaitAndScanAsync"/>.</summary>
    public async ValueTask<ScanReply> ScanAsync(IReplicaState state, ScanRequest request) => (await ReadPageAsync(state, request)).Page;

    /// <summary>Waits until no intent is before the first key of the page, and reads it then.</summary>
    public async Task<ScanReply> WaitAndScanAsync(ScanRequest request, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        using var place = waiting.TryEnter(request.Prefix.Length);
        while (place is not null)
        {
            var reading = setup.Pump.ReadOwnStateAsync(state => ReadPageAsync(state, request), static no => (new([], false, no), null));
            if (!await limit.WaitAsync(reading, limit.Left))
            {
                return new([], false, NotRead);
            }

            var (page, wait) = await reading;
            if (wait is null)
            {
                return page;
            }

            place.ClaimRange(wait.Range);
            if (!await limit.WaitAsync(wait.Writer.Ended, limit.LeftToWait) || limit.LeftToWait == TimeSpan.Zero)
            {
                return new([], false, Held with { Detail = DescribeWait(wait.Writer) });
            }
        }

        return new([], false, new(RejectionReason.Overloaded, waiting.Refusal));
    }

    /// <summary>One look of a <see cref="Cut"/>, at a fresh state.</summary>
    public ScanReply Look(IReplicaState state) => KeyValueReader.Look(state, Open, setup.Pump.LastChange);

    private static ReadRejected NotRead => new(RejectionReason.Unavailable, "the replica did not read in time, after a transaction");

    // A page ends before the first key that an intent writes. If nothing is left of it, it has to wait for that intent.
    private async ValueTask<(ScanReply Page, PageWait? Wait)> ReadPageAsync(IReplicaState state, ScanRequest request)
    {
        var page = await KeyValueReader.ScanAsync(state, request);
        var direction = request.Backwards ? -1 : 1;
        (ReadOnlyMemory<byte> Key, Intent Writer)? first = null;
        foreach (var held in Open.ListWritten())
        {
            if (KeyValueReader.Covers(request, held.Key.Span) && (first is not { } known || IsBefore(held.Key, known.Key)))
            {
                first = held;
            }
        }

        if (first is not var (key, writer))
        {
            return (page, null);
        }

        KeyValueEntry[] free = [.. page.Entries.TakeWhile(entry => IsBefore(entry.Key, key))];
        if (free.Length > 0)
        {
            return (page with { Entries = free, HasMore = true }, null);
        }

        // The keys up to the second entry decide whether the page has a first one.
        var range = page.Entries is not [_, var second, ..] ? request
            : request.Backwards ? request with { After = second.Key } : request with { Before = second.Key };
        return (new([], false, Held), new(writer, range));

        bool IsBefore(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => direction * one.Span.SequenceCompareTo(other.Span) < 0;
    }

    private sealed record PageWait(Intent Writer, ScanRequest Range);
}
