using System.Numerics;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// Keys with a time to live. Such a key is bound to a deadline on the shard's clock, as other keys are to a lease (see
/// <see cref="KeyExpiry"/>). The clock is a number in the state, which only log entries advance.
/// </summary>
internal sealed partial class KeyValueStateMachine
{
    /// <summary>The greatest number of keys that one <see cref="ExpireKeysCommand"/> deletes. Part of the replicated contract.</summary>
    public const int MaxExpiredKeysOfEntry = 1024;

    // Deadlines are rounded up, by at most a hundredth of the time to live, and at most 70 minutes. So a shard has only some thousand
    // different ones: many keys end in one entry, and a backup can ask for each. Part of the replicated contract.
    private const ulong StepsOfLength = 100;
    private const ulong MaxStepMilliseconds = 1 << 22;
    private static readonly ulong MaxLengthMilliseconds = (ulong)KeyExpiry.MaxLength.TotalMilliseconds;

    // A stored write without the clock must have the result that release 0.2.0 gave it.
    private bool commandHasClock;

    /// <summary>The shard's clock, as the last entry with a clock has set it.</summary>
    public ulong ClockMilliseconds { get; private set; }

    /// <summary>That entry. Default if none was applied since the rows were loaded.</summary>
    public EntryId ClockEntry { get; private set; }

    /// <summary>
    /// No key has an earlier deadline, unless a transaction holds it. Null: no such key has one. Replicas may differ in it, because it need
    /// not be exact.
    /// </summary>
    public ulong? FirstDeadline { get; private set; }

    /// <summary>How many entries have expired keys since the opening.</summary>
    public int Expiries { get; private set; }

    /// <summary>About how many keys have got a deadline since the opening.</summary>
    public long DeadlinesSet { get; private set; }

    public ExpiringHeads Expiring { get; } = new();

    private static ulong DeadlineAfter(ulong clock, ulong length)
    {
        // The clock was rounded down, so the key gets one more millisecond.
        var step = Math.Min(1UL << BitOperations.Log2(length / StepsOfLength), MaxStepMilliseconds);
        return (clock + length + step) / step * step;
    }

    private async ValueTask LoadClockAsync()
    {
        var row = await state.GetAsync(StateRows.ClockKey);
        (ClockMilliseconds, ClockEntry) = (row is { } found ? StateRows.DecodeClock(found.Span) : 0, default);
        changed.Clear();
        FirstDeadline = row is null ? null : await FindDeadlineAsync(0);
    }

    private void SetClock(EntryId entry, KeyValueCommand command)
    {
        commandHasClock = command.ClockMilliseconds is not null;
        if (command.ClockMilliseconds is { } clock && Split.IsServing)
        {
            (ClockMilliseconds, ClockEntry) = (Math.Max(ClockMilliseconds, clock), entry);
            changed[StateRows.ClockKey] = StateRows.EncodeClock(ClockMilliseconds);
        }
    }

    /// <summary>The deadline for a put with a time to live. Null if it has none, or a longer one than there can be.</summary>
    private LeaseId? DeadlineFor(LeaseId lease) =>
        commandHasClock && KeyExpiry.IsLength(lease) && KeyExpiry.MillisecondsOf(lease) is var length && length <= MaxLengthMilliseconds
            ? KeyExpiry.OfDeadline(DeadlineAfter(ClockMilliseconds, length))
            : null;

    /// <summary>Binds a key to a deadline. False if the lease is no deadline that a key can have now.</summary>
    private bool TryBindToDeadline(
        ReadOnlyMemory<byte> key, LeaseId lease, Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> changes)
    {
        var deadline = KeyExpiry.MillisecondsOf(lease);
        if (!commandHasClock || !KeyExpiry.IsDeadline(lease) || deadline <= ClockMilliseconds
            || deadline > DeadlineAfter(ClockMilliseconds, MaxLengthMilliseconds))
        {
            return false;
        }

        changes[StateRows.BoundKey(lease, key.Span)] = StateRows.Bound;
        FirstDeadline = Math.Min(FirstDeadline ?? deadline, deadline);
        DeadlinesSet++;
        return true;
    }

    private async ValueTask ExpireKeysAsync()
    {
        if (FirstDeadline is not { } first)
        {
            return;
        }

        if (first <= ClockMilliseconds)
        {
            var after = StateRows.DeadlineRows(ClockMilliseconds + 1);
            await DeleteBoundKeysAsync(
                await RowsOfBoundKeysAsync(StateRows.DeadlineRows(first), after, MaxExpiredKeysOfEntry, SkipsHeldKey));
        }

        FirstDeadline = await FindDeadlineAsync(first);
        Expiries++;
    }

    private async ValueTask<ulong?> FindDeadlineAsync(ulong from) =>
        await RowsOfBoundKeysAsync(StateRows.DeadlineRows(from), StateRows.AfterDeadlines, 1, SkipsHeldKey) is [var row]
            ? KeyExpiry.MillisecondsOf(StateRows.BoundKeyOfRow(row).Lease)
            : null;
}
