using MultiDc.Storage;

namespace MultiDc.Server.Basics;

/// <summary>
/// The disk space for the backlogs of all replicas on a silo. When they take more, the largest ones are asked to yield. They first give up
/// members that are absent, and only then those that catch up. Any thread may call it.
/// </summary>
/// <param name="maxBytes">The budget. Zero: replicas keep no backlog.</param>
/// <param name="spareBytes">The free disk space above the store's reserve. Null: unknown.</param>
internal sealed class BacklogBudget(long maxBytes, Func<long?>? spareBytes = null)
{
    private const long LeastUsefulBytes = 64 * 1024 * 1024;

    private readonly Lock gate = new();
    private readonly HashSet<Share> shares = [];
    private long usedBytes;
    private long urgentBytes;
    private long askedBytes;

    public long MaxBytes => maxBytes;

    /// <summary>The budget as the disk allows it: backlogs take no more than they leave free.</summary>
    public long LimitBytes => spareBytes?.Invoke() is { } spare ? Math.Clamp((UsedBytes / 2) + (spare / 2), 0, maxBytes) : maxBytes;

    public long UsedBytes => Volatile.Read(ref usedBytes);

    /// <summary>The part of the limit that is kept for members that catch up, from 0 to 1.</summary>
    public double Fullness => Math.Min(1, (double)Volatile.Read(ref urgentBytes) / Math.Max(1, LimitBytes));

    public bool IsDiskShort => LimitBytes < Math.Min(maxBytes, LeastUsefulBytes);

    /// <summary>Only the embedded store sees its disk. Elsewhere a large default could fill that of a healthy datacenter.</summary>
    public static BacklogBudget Of(IReplicaStore store, long? maxBytes) =>
        new(maxBytes ?? (store is RocksDbReplicaStore ? 16L << 30 : 1L << 30), () => store.SpareBytes);

    /// <summary>Adds a replica. It leaves by reporting an empty backlog.</summary>
    /// <param name="wake">Called on any thread when it shall yield. It must return at once.</param>
    public Share Join(Action wake) => new(this, wake);

    private void AskLargest()
    {
        var limit = LimitBytes;
        if (UsedBytes - Volatile.Read(ref askedBytes) <= limit)
        {
            return;
        }

        List<Share> asked = [];
        lock (gate)
        {
            Ask(BacklogYield.Absent, static share => share.Bytes - share.UrgentBytes);
            if (urgentBytes > limit)
            {
                // A follower's copy is needed only after an election.
                Ask(BacklogYield.Any, static share => share.Leads ? 0 : share.Bytes);
                Ask(BacklogYield.Any, static share => share.Bytes);
            }
        }

        asked.ForEach(static share => share.Wake());

        void Ask(BacklogYield what, Func<Share, long> frees)
        {
            var largest = shares.Where(share => share.Asked == BacklogYield.None && frees(share) > 0).OrderByDescending(frees);
            foreach (var share in largest.TakeWhile(_ => usedBytes - askedBytes > limit))
            {
                (share.Asked, share.AskedBytes) = (what, frees(share));
                askedBytes += share.AskedBytes;
                asked.Add(share);
            }
        }
    }

    /// <summary>The part of one replica.</summary>
    internal sealed class Share(BacklogBudget budget, Action wake)
    {
        private volatile BacklogYield asked;

        public BacklogYield Asked
        {
            get => asked;
            set => asked = value;
        }

        public bool Leads { get; set; }

        public long AskedBytes { get; set; }

        public long Bytes { get; private set; }

        public long UrgentBytes { get; private set; }

        public void Wake() => wake();

        /// <summary>Notes the size of the backlog. Only the pump's own turns call this.</summary>
        /// <param name="bytes">All of it.</param>
        /// <param name="urgent">The part for members that catch up.</param>
        /// <param name="hasYielded">True if the replica has done what it was asked.</param>
        public void Report(long bytes, long urgent, bool hasYielded = false)
        {
            if (bytes != Bytes || urgent != UrgentBytes || hasYielded)
            {
                lock (budget.gate)
                {
                    if (hasYielded || bytes < Bytes)
                    {
                        budget.askedBytes -= AskedBytes;
                        (Asked, AskedBytes) = (BacklogYield.None, 0);
                    }

                    budget.usedBytes += bytes - Bytes;
                    budget.urgentBytes += urgent - UrgentBytes;
                    (Bytes, UrgentBytes) = (bytes, urgent);
                    _ = bytes > 0 ? budget.shares.Add(this) : budget.shares.Remove(this);
                }
            }

            if (bytes > 0)
            {
                // Also without a change, because others may fill the disk.
                budget.AskLargest();
            }
        }
    }
}

/// <summary>Which members a backlog may give up to become smaller.</summary>
internal enum BacklogYield
{
    None,
    Absent,
    Any,
}
