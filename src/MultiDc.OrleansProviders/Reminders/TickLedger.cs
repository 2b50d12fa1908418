namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// What this silo knows about the latest tick of each reminder. A refresh reads a claim only if the ledger does not know that the tick is
/// settled, so it does not matter why a timer has missed a tick.
/// </summary>
internal sealed class TickLedger(TimeProvider time)
{
    private const int SweepsUntilForgotten = 3;

    // A silo frees its claim when its retries end. The last attempt may take a while.
    private static readonly TimeSpan LongestHold = TickDelivery.RetryTime + TimeSpan.FromMinutes(1);

    private readonly Lock gate = new();
    private readonly Dictionary<(GrainId Grain, string Name), Entry> entries = [];
    private int sweeps;
    private int membershipChanges;

    private enum Knowledge
    {
        /// <summary>The tick may have run, and will not be freed by another silo.</summary>
        Settled,

        /// <summary>Another silo has claimed the tick, and could still free it.</summary>
        Claimed,

        /// <summary>This silo may hold the claim, and the tick certainly has not run under it.</summary>
        Unsent,
    }

    /// <summary>True if the tick's claim is worth reading now. The question keeps the reminder in the ledger.</summary>
    public bool NeedsCheck(GrainId grain, string name, DateTime due)
    {
        lock (gate)
        {
            if (Find(grain, name, due) is not { } entry)
            {
                return true;
            }

            entries[(grain, name)] = entry with { Sweeps = sweeps };
            return entry.Knowledge switch
            {
                Knowledge.Settled => false,
                Knowledge.Claimed => entry.MembershipChanges != membershipChanges || time.GetElapsedTime(entry.SeenAt) >= LongestHold,
                _ => true,
            };
        }
    }

    public bool IsUnsent(GrainId grain, string name, DateTime due)
    {
        lock (gate)
        {
            return Find(grain, name, due) is { Knowledge: Knowledge.Unsent };
        }
    }

    public void NoteSettled(GrainId grain, string name, DateTime due) => Note(grain, name, new(due, Knowledge.Settled));

    public void NoteUnsent(GrainId grain, string name, DateTime due) => Note(grain, name, new(due, Knowledge.Unsent));

    /// <summary>A claim is final when it has kept its revision for longer than a silo holds an undelivered tick.</summary>
    public void NoteClaimed(GrainId grain, string name, DateTime due, Revision claim)
    {
        lock (gate)
        {
            var known = Find(grain, name, due);
            if (known is { Knowledge: Knowledge.Settled })
            {
                return;
            }

            var seenAt = known is { Knowledge: Knowledge.Claimed } same && same.Claim == claim ? same.SeenAt : time.GetTimestamp();
            var knowledge = time.GetElapsedTime(seenAt) >= LongestHold ? Knowledge.Settled : Knowledge.Claimed;
            Note(grain, name, new(due, knowledge, claim, seenAt));
        }
    }

    /// <summary>A silo that stops frees the ticks that it could not deliver, so claims that are not final are read again.</summary>
    public void NoteMembershipChange()
    {
        lock (gate)
        {
            membershipChanges++;
        }
    }

    public void Forget(GrainId grain, string name)
    {
        lock (gate)
        {
            entries.Remove((grain, name));
        }
    }

    /// <summary>Forgets the reminders that were removed, or that another silo serves now. Call it at most once in each refresh.</summary>
    public void Sweep()
    {
        lock (gate)
        {
            sweeps++;
            foreach (var (key, entry) in entries)
            {
                if (sweeps - entry.Sweeps >= SweepsUntilForgotten)
                {
                    entries.Remove(key);
                }
            }
        }
    }

    private Entry? Find(GrainId grain, string name, DateTime due) =>
        entries.TryGetValue((grain, name), out var entry) && entry.Due == due ? entry : null;

    private void Note(GrainId grain, string name, Entry entry)
    {
        lock (gate)
        {
            entries[(grain, name)] = entry with { Sweeps = sweeps, MembershipChanges = membershipChanges };
        }
    }

    private readonly record struct Entry(
        DateTime Due, Knowledge Knowledge, Revision Claim = default, long SeenAt = 0, int Sweeps = 0, int MembershipChanges = 0);
}
