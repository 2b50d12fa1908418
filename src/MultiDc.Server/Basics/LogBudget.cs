namespace MultiDc.Server.Basics;

/// <summary>
/// The memory for the log entries of all replicas on a silo: those in logs, and those that wait in inboxes. Any thread may call it.
/// <list type="bullet">
/// <item>When applied entries take a third of it, the largest logs are asked to compact.</item>
/// <item>When other entries take a sixth, or all entries three quarters, writes are refused. Shards with few open writes go on.
/// A shard without any gets one write of any size, until other entries take a third.</item>
/// <item>When it is spent, all writes are refused, and followers drop entries. Their leaders send them again.</item>
/// </list>
/// </summary>
/// <param name="maxBytes">The budget.</param>
internal sealed class LogBudget(long maxBytes)
{
    /// <summary>The smallest budget. It has room for a few of the largest writes.</summary>
    public const long LeastBytes = 16 * 1024 * 1024;

    private readonly Lock gate = new();
    private readonly HashSet<Share> shares = [];
    private int shareCount;
    private long appliedBytes;
    private long unappliedBytes;
    private long waitingBytes;

    // The part of "appliedBytes" in logs that are being compacted.
    private long askedBytes;

    public long MaxBytes => maxBytes;

    public long UsedBytes => Volatile.Read(ref appliedBytes) + OpenBytes;

    private long OpenBytes => Volatile.Read(ref unappliedBytes) + Volatile.Read(ref waitingBytes);

    // All of these together are a small part of the budget.
    private long BytesOfEach => maxBytes / 12 / Math.Max(1, Volatile.Read(ref shareCount));

    /// <summary>Adds a replica, until the result is disposed of.</summary>
    /// <param name="wake">Called on any thread when its log shall be compacted. It must return at once.</param>
    public Share Join(Action wake)
    {
        var share = new Share(this, wake);
        lock (gate)
        {
            shares.Add(share);
            shareCount = shares.Count;
        }

        return share;
    }

    // Called under the lock. It asks for more than necessary, because one flush of the store serves many compactions.
    private List<Share>? AskLargest()
    {
        if (appliedBytes - askedBytes <= maxBytes / 3)
        {
            return null;
        }

        List<Share> asked = [];
        foreach (var share in shares.Where(static share => !share.IsAsked).OrderByDescending(static share => share.AppliedBytes))
        {
            if (appliedBytes - askedBytes <= maxBytes / 6)
            {
                break;
            }

            share.IsAsked = true;
            askedBytes += share.AppliedBytes;
            asked.Add(share);
        }

        return asked;
    }

    /// <summary>The part of one replica.</summary>
    internal sealed class Share(LogBudget budget, Action wake) : IDisposable
    {
        private readonly Lock own = new();
        private readonly Action wake = wake;
        private long unapplied;
        private long waiting;
        private bool hasLeft;
        private volatile bool isAsked;

        /// <summary>True until the replica has compacted its log, and said so in <see cref="Report"/>.</summary>
        public bool IsAsked
        {
            get => isAsked;
            set => isAsked = value;
        }

        public long AppliedBytes { get; private set; }

        /// <summary>How many bytes of applied entries a log may keep when it was asked to compact.</summary>
        public long KeptBytes => budget.BytesOfEach;

        /// <summary>Counts a write that will wait in the inbox. False if there is no room for it.</summary>
        public bool TryAddWrite(long bytes, bool hasPriority = false)
        {
            var (used, open, max) = (budget.UsedBytes + bytes, budget.OpenBytes, budget.MaxBytes);
            var ownOpen = Volatile.Read(ref unapplied) + Volatile.Read(ref waiting);

            // Shards that have lost their majority keep their open entries. That must not stop the others.
            var hasRoom = ownOpen + bytes <= budget.BytesOfEach
                ? used <= max
                : used <= max - (max / 4) && open <= max / (ownOpen == 0 ? 3 : 6);

            // The reserve is an eighth of the budget. It leaves another eighth to the shards that have little open.
            hasRoom |= hasPriority && used <= max - (max / 8) && open + bytes <= (max / 3) + (max / 8);
            return hasRoom && Count(bytes);
        }

        /// <summary>
        /// Counts a leader's entries that will wait in the inbox. False if there is no room for them. Unapplied entries are no reason: they
        /// may need these very messages to be committed, and the budgets of their leaders bound them.
        /// </summary>
        public bool TryAddEntries(long bytes) =>
            Volatile.Read(ref budget.appliedBytes) + Volatile.Read(ref budget.waitingBytes) <= budget.MaxBytes && Count(bytes);

        /// <summary>Notes that a write or entries have left the inbox.</summary>
        public void Remove(long bytes) => Count(-bytes);

        /// <summary>Notes the size of the log. Only the pump's own turns call this.</summary>
        /// <param name="appliedBytes">What a compaction could free.</param>
        /// <param name="unappliedBytes">The entries that are not applied.</param>
        /// <param name="hasCompacted">True if the log was compacted as the budget has asked.</param>
        public void Report(long appliedBytes, long unappliedBytes, bool hasCompacted = false)
        {
            if (appliedBytes == AppliedBytes && unappliedBytes == unapplied && !hasCompacted)
            {
                return;
            }

            List<Share>? asked;
            lock (budget.gate)
            {
                budget.askedBytes -= IsAsked ? AppliedBytes : 0;
                IsAsked &= !hasCompacted;
                budget.askedBytes += IsAsked ? appliedBytes : 0;
                budget.appliedBytes += appliedBytes - AppliedBytes;
                budget.unappliedBytes += unappliedBytes - unapplied;
                (AppliedBytes, unapplied) = (appliedBytes, unappliedBytes);
                asked = budget.AskLargest();
            }

            asked?.ForEach(static share => share.wake());
        }

        public void Dispose()
        {
            Report(0, 0);
            lock (budget.gate)
            {
                budget.shares.Remove(this);
                budget.shareCount = budget.shares.Count;
            }

            lock (own)
            {
                Count(-waiting);
                hasLeft = true;
            }
        }

        // Always true. After the end of the replica its inbox refuses everything, and says why.
        private bool Count(long bytes)
        {
            lock (own)
            {
                if (!hasLeft)
                {
                    waiting += bytes;
                    Interlocked.Add(ref budget.waitingBytes, bytes);
                }
            }

            return true;
        }
    }
}
