using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using Orleans.Storage;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Adds the events of one activation to the batch that writes its state, and then tells their streams.</summary>
/// <param name="grain">The grain.</param>
/// <param name="claim">The revision of its claim, or zero if it is not global.</param>
/// <param name="keyspace">Where its state and the streams are.</param>
internal sealed class GrainOutbox(GrainId grain, ulong claim, StreamKeyspace keyspace) : IStateOutbox
{
    // With a state of 1 MiB, this still fits into one batch.
    private const int MaxBytesPerWrite = 1_010_000;

    private readonly ulong claim = claim;
    private readonly List<string> states = new(capacity: 1);
    private ulong revision = claim;
    private long sequence;
    private int writesInProgress;
    private HashSet<string>? lockedStates;
    private HashSet<string>? failedStates;
    private OutboxTicket? ticket;
    private bool hasRefused;
    private bool isAbandoned;
    private bool mayCommitOutOfOrder;

    /// <summary>True if the grain's memory probably has changes that the store lacks.</summary>
    public bool HasUnsavedChanges => hasRefused || isAbandoned || failedStates is { Count: > 0 } || (IsInUse && Unwritten.Count > 0);

    /// <summary>Deactivates the grain after a write or a call with events has failed.</summary>
    public Action? Deactivate { get; set; }

    public bool IsInUse { get; private set; }

    /// <summary>Changes whenever the unwritten events are taken by a write or discarded.</summary>
    public long Generation { get; private set; }

    /// <summary>Tells later whether a write has taken the events that are unwritten now.</summary>
    public OutboxTicket Ticket => ticket ??= new();

    /// <summary>The streams that have yet to take committed entries, and some that were used recently.</summary>
    private Dictionary<StreamName, OutboxNotifier> Notifiers => field ??= [];

    private List<Entry> Unwritten => field ??= [];

    private string Tag => field ??= ApplicationKeys.TagOf(grain);

    public void Add(StreamName stream, StreamEvent added, StreamCaller caller, ProviderContext provider)
    {
        var entry = Unwritten.Find(one => one.Stream == stream) ?? new(stream, caller, provider);
        if (FindRefusal(entry, added) is { } refusal)
        {
            hasRefused = true;
            provider.Metrics.CountFailure(provider, refusal);
            throw refusal.ToException(stream);
        }

        if (entry.Events.Count == 0)
        {
            Unwritten.Add(entry);
        }

        entry.Events.Add(added);
        entry.Bytes += added.Size;
        IsInUse = true;
    }

    /// <summary>Adds either all events or, if one is refused, none.</summary>
    public void AddAll(IEnumerable<(StreamName Stream, StreamEvent Event, StreamCaller Caller, ProviderContext Provider)> events)
    {
        var before = Unwritten.ToDictionary(static entry => entry, static entry => entry.Events.Count);
        try
        {
            foreach (var one in events)
            {
                Add(one.Stream, one.Event, one.Caller, one.Provider);
            }
        }
        catch (Exception)
        {
            Unwritten.RemoveAll(entry => !before.ContainsKey(entry));
            Unwritten.ForEach(entry => entry.Truncate(before[entry]));
            throw;
        }
    }

    public void OnRead(string stateKey)
    {
        if (!states.Contains(stateKey))
        {
            states.Add(stateKey);
        }

        // The discarded events may describe a change of another state, which must not be stored without them.
        if (IsInUse && Unwritten.Count > 0)
        {
            lockedStates = [.. states.Union(lockedStates ?? [])];
        }

        lockedStates?.Remove(stateKey);
        failedStates?.Remove(stateKey);
        if (IsInUse)
        {
            Discard();

            // Without a claim, another activation may have written since.
            revision = claim;
            mayCommitOutOfOrder |= claim == 0;
        }
    }

    public void OnWriteFailed(string stateKey)
    {
        failedStates ??= [];
        failedStates.Add(stateKey);
        if (IsInUse && Unwritten.Count > 0)
        {
            ClearUnwritten();
            Lock(stateKey);
        }
    }

    /// <summary>A handler has failed, and its retry will publish again. So no later write may take the events that it has left.</summary>
    public void Abandon()
    {
        if (IsInUse && Unwritten.Count > 0)
        {
            ClearUnwritten();
            isAbandoned = true;
        }
    }

    /// <summary>Grain code has failed halfway, so neither its events nor the state in memory may be stored.</summary>
    public void Fail()
    {
        if (Unwritten is [var first, ..])
        {
            first.Provider.Logger.CallFailed(grain, Unwritten.Sum(static one => one.Events.Count));
        }

        ClearUnwritten();
        isAbandoned = true;
        Deactivate?.Invoke();
    }

    /// <summary>The activation has ended. The periodic scan finds the entries that the last notifications do not move.</summary>
    public void Close()
    {
        Discard();
        foreach (var notifier in Notifiers.Values)
        {
            notifier.Close();
        }
    }

    public async Task<StateETag> WriteAsync(StateChange change, Func<StateChange, Task<StateETag>> write)
    {
        if (isAbandoned)
        {
            throw new InconsistentStateException(
                $"The state '{change.Key}' was not changed, because this activation has failed before it wrote its stream events. "
                + "Retry the call: the next activation reads what is stored.");
        }

        if (lockedStates?.Contains(change.Key) == true)
        {
            throw new InconsistentStateException(
                $"The state '{change.Key}' was not changed, because an earlier write with stream events has failed, or reading another "
                + "state has discarded such events. Read the state again.");
        }

        try
        {
            var written = await (IsInUse && Unwritten.Count > 0 ? WriteWithEventsAsync(change, write) : write(change));
            hasRefused = false;
            failedStates?.Remove(change.Key);
            if (change.Clears && IsInUse && Unwritten.Count > 0)
            {
                // The storage now resets the state, including the changes that these events describe.
                OnWriteFailed(change.Key);
            }

            return written;
        }
        catch (Exception)
        {
            OnWriteFailed(change.Key);
            throw;
        }
    }

    // Nobody knows whether the grain keeps or undoes its change in memory, so neither writing nor dropping the events would be right.
    private void Lock(string stateKey)
    {
        lockedStates ??= [];
        lockedStates.Add(stateKey);
        Deactivate?.Invoke();
    }

    private void ClearUnwritten()
    {
        Unwritten.Clear();
        Generation++;
        ticket = null;
    }

    private void Discard()
    {
        if (Unwritten is [var first, ..])
        {
            var count = Unwritten.Sum(static one => one.Events.Count);
            first.Provider.Logger.Discarded(grain, count);
            ClearUnwritten();
        }
    }

    private async Task<StateETag> WriteWithEventsAsync(StateChange change, Func<StateChange, Task<StateETag>> write)
    {
        List<Entry> entries = [.. Unwritten];
        ticket?.IsTaken = true;
        ClearUnwritten();
        mayCommitOutOfOrder |= ++writesInProgress > 1;
        try
        {
            if (revision == 0)
            {
                revision = (await keyspace.Queued.BatchAsync([Do.Get(keyspace.Keys.Claim(Tag))])).Revision.Value;
            }

            entries.ForEach(one => one.Name = StreamKeys.OutboxEntry(revision, ++sequence, one.Provider.Options.NewId()));
            var puts = entries.Select(one => Do.PutBytes(
                keyspace.Keys.Outbox(one.Stream, Tag) + one.Name, EventValue.Of(new StreamAddress(one.Stream.Text), one.Events)));
            var written = await write(change with { Then = [.. change.Then, .. puts] });
            entries.ForEach(entry => Notify(entry, written.Revision));
            return written;
        }
        catch (Exception exception)
        {
            Lock(change.Key);
            if (exception is not MultiDcRejectedException)
            {
                mayCommitOutOfOrder = true;
                entries.ForEach(entry => Notify(entry, writtenAt: 0));
            }

            throw;
        }
        finally
        {
            writesInProgress--;
        }
    }

    private void Notify(Entry entry, ulong writtenAt)
    {
        if (!Notifiers.TryGetValue(entry.Stream, out var notifier))
        {
            if (Notifiers.Count % (2 * StreamLimits.StreamsPerWrite) == 0)
            {
                Notifiers.Where(static one => one.Value.Bytes == 0).ToList().ForEach(idle => Notifiers.Remove(idle.Key));
            }

            notifier = Notifiers[entry.Stream] = new(entry.Stream, Tag, entry.Caller, entry.Provider);
        }

        notifier.Add(mayCommitOutOfOrder ? null : entry.Name, entry.Bytes, writtenAt);
    }

    private StreamReply? FindRefusal(Entry entry, StreamEvent added)
    {
        if (StreamLimits.CheckPublication(entry.Bytes + added.Size) is { } tooLarge)
        {
            return tooLarge;
        }

        Entry[] all = [.. Unwritten.Union([entry])];
        var bytes = all.Sum(static one => one.Bytes + one.OverheadBytes) + added.Size;
        if (all.Length > StreamLimits.StreamsPerWrite || bytes > MaxBytesPerWrite)
        {
            return StreamReply.OverLimit($"the next write would publish {bytes} bytes to {all.Length} streams; "
                + $"at most {MaxBytesPerWrite} bytes and {StreamLimits.StreamsPerWrite} streams are allowed");
        }

        var waiting = Notifiers.GetValueOrDefault(entry.Stream)?.Bytes ?? 0;
        return waiting >= entry.Provider.Options.MaxBacklogBytes
            ? new(ReplyStatus.Full, $"it has yet to take {waiting} bytes from the outbox of {grain}")
            : null;
    }

    private sealed class Entry(StreamName stream, StreamCaller caller, ProviderContext provider)
    {
        public StreamName Stream => stream;

        public StreamCaller Caller => caller;

        public ProviderContext Provider => provider;

        public List<StreamEvent> Events { get; } = [];

        public long Bytes { get; set; }

        /// <summary>Its key, and the stream's name, of which JSON may escape every character.</summary>
        public int OverheadBytes => KeyLimits.MaxKeyBytes + (6 * Math.Min(stream.Text.Length, StreamLimits.StreamIdBytes + 200));

        public string? Name { get; set; }

        public void Truncate(int count)
        {
            Events.RemoveRange(count, Events.Count - count);
            Bytes = Events.Sum(static one => (long)one.Size);
        }
    }
}

/// <summary>See <see cref="GrainOutbox.Ticket"/>.</summary>
internal sealed class OutboxTicket
{
    public bool IsTaken { get; set; }
}
