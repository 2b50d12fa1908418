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

    /// <summary>Reads a key from a state that is fresh enough, or says that it must wait for <see cref="WaitIfHeldAsync"/>.</summary>
    public async ValueTask<ReadResult> GetAsync(
        IReplicaState state, ReadOnlyMemory<byte> key, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level) =>
        setup.Pump.Split.Refusal is { } refusal ? refusal
        : level != ReadLevelKind.Local && Open.FindWriter(key) is not null
            ? Held
            : new ReadServed(await KeyValueReader.GetAsync(state, key), new(state.Applied.Value), staleness, datacenter, level);

    /// <summary>Reads a key from the replica's own state, and waits if it is held. Null if the state is older than the index.</summary>
    public async Task<ReadResult?> GetOwnAsync(
        ReadOnlyMemory<byte> key, LogIndex atLeast, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level, TimeSpan timeout)
    {
        var begunAt = setup.Time.GetTimestamp();
        if (setup.Pump.ReadsFromDisk)
        {
            await setup.Pump.ReadAheadAsync([key]);
        }

        var result = await setup.Pump.ReadOwnStateAsync<ReadResult?>(
            async state => state.Applied < atLeast ? null : await GetAsync(state, key, staleness, datacenter, level),
            static rejected => rejected);
        return result is null ? null
            : await WaitIfHeldAsync(result, key, staleness, datacenter, level, timeout - setup.Time.GetElapsedTime(begunAt));
    }

    /// <summary>Completes a result of <see cref="GetAsync"/>.</summary>
    public async ValueTask<ReadResult> WaitIfHeldAsync(
        ReadResult result, ReadOnlyMemory<byte> key, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level, TimeSpan timeout) =>
        result is ReadRejected { MustWait: true } ? await WaitAndGetAsync(key, staleness, datacenter, level, timeout) : result;

    /// <summary>Waits for the intent that writes the key now, and reads the key then.</summary>
    private async Task<ReadResult> WaitAndGetAsync(
        ReadOnlyMemory<byte> key, TimeSpan? staleness, DatacenterId datacenter, ReadLevelKind level, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        setup.OnWait?.Invoke(WaitingRequest.Get);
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

    /// <summary>Begins or ends the pause of writes that a scan asks for. It comes before the scan reads.</summary>
    public void PauseOrResume(ScanRequest step)
    {
        if (step.Cut != CutStep.Pause || setup.Pump.Status.Role == RaftRole.Leader)
        {
            setup.Pump.Pause.Take(step);
        }
    }

    /// <summary>Reads a page or one look of a <see cref="Cut"/> from a fresh state, or says that it must wait.</summary>
    public async ValueTask<ScanReply> ScanAsync(IReplicaState state, ScanRequest request)
    {
        if (!CutLook.IsLook(request))
        {
            return (await ReadPageAsync(state, request)).Page;
        }

        return FindAwaited(request, state.Applied) is null ? Look(state, request) : new([], false, Held, new(state.Applied.Value));
    }

    /// <summary>Completes a result of <see cref="ScanAsync"/>.</summary>
    public ValueTask<ScanReply> WaitIfPageIsHeldAsync(ScanReply page, ScanRequest request, TimeSpan timeout)
    {
        if (page.Rejection is not { MustWait: true })
        {
            return new(page);
        }

        return CutLook.IsLook(request)
            ? new(WaitAndLookAsync(request, new(page.Revision.Value), timeout))
            : new(WaitAndScanAsync(request, timeout));
    }

    private ScanReply Look(IReplicaState state, ScanRequest request)
    {
        if (setup.Pump.Split.Refusal is { } refusal)
        {
            return new([], false, refusal);
        }

        var look = CutLook.Answer(request, state.Applied, Open, setup.Pump.LastChange, setup.Pump.History);
        return setup.Pump.Pause.AddTo(look) with { LastTransaction = setup.Pump.LastTransaction };
    }

    private Intent? FindAwaited(ScanRequest look, LogIndex preparedUpTo) => look.AwaitsIntents
        ? Array.Find(Open.ListWritten(), held => held.Writer.PreparedAt <= preparedUpTo && look.Covers(held.Key.Span)).Writer
        : null;

    /// <summary>Waits for the intents that were open when the look arrived. Later ones do not delay it, so it claims no keys.</summary>
    private async Task<ScanReply> WaitAndLookAsync(ScanRequest request, LogIndex preparedUpTo, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        setup.OnWait?.Invoke(WaitingRequest.Scan);
        using var place = waiting.TryEnter(request.Prefix.Length);
        while (place is not null)
        {
            var reading = setup.Pump.ReadOwnStateAsync<(ScanReply Look, Intent? Awaited)>(
                state => new((Look(state, request), FindAwaited(request, preparedUpTo))), static no => (new([], false, no), null));
            if (!await limit.WaitAsync(reading, limit.Left))
            {
                return new([], false, NotRead);
            }

            var (look, awaited) = await reading;
            if (awaited is null)
            {
                return look;
            }

            if (!await limit.WaitAsync(awaited.Ended, limit.LeftToWait))
            {
                return new([], false, Held with { Detail = DescribeWait(awaited) });
            }
        }

        return new([], false, new(RejectionReason.Overloaded, waiting.Refusal));
    }

    /// <summary>Waits until no intent is before the first key of the page, and reads it then.</summary>
    private async Task<ScanReply> WaitAndScanAsync(ScanRequest request, TimeSpan timeout)
    {
        var limit = new TimeLimit(setup.Time, timeout);
        setup.OnWait?.Invoke(WaitingRequest.Scan);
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

    private static ReadRejected NotRead => new(RejectionReason.Unavailable, "the replica did not read in time, after a transaction");

    // A page ends before the first key that an intent writes. If nothing is left of it, it has to wait for that intent.
    private async ValueTask<(ScanReply Page, PageWait? Wait)> ReadPageAsync(IReplicaState state, ScanRequest request)
    {
        if (setup.Pump.Split.Refusal is { } refusal)
        {
            return (new([], false, refusal), null);
        }

        var page = await KeyValueReader.ScanAsync(state, request) with { LastTransaction = setup.Pump.LastTransaction };
        var direction = request.Backwards ? -1 : 1;
        (ReadOnlyMemory<byte> Key, Intent Writer)? first = null;
        foreach (var held in Open.ListWritten())
        {
            if (request.Covers(held.Key.Span) && (first is not { } known || IsBefore(held.Key, known.Key)))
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
