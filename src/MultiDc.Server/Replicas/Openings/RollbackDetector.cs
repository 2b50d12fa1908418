using System.Collections.Concurrent;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Openings;

/// <summary>
/// Remembers the other replicas of the groups of this silo's replicas. So it notices when one of them comes back with a store that was
/// rolled back: an older copy of its data folder, with the same identity. Such a store would vote twice in a term, and has lost entries
/// that it had acknowledged.
/// <para>
/// Before a replica takes part, it presents its opening to the others (<see cref="RejoinHandshake"/>), with the state of its store. Each
/// of them compares that with what it remembers. It remembers the replica's openings durably. What it has heard from the replica
/// (<see cref="Promises"/>) is in memory, and saved when this silo stops gracefully. If the store has less than the replica had promised,
/// it has lost data, and that is remembered permanently. A replica listens only to openings that it has accepted itself. So an opening that
/// it has not checked yet cannot influence it.
/// </para>
/// <para>
/// Why an intact store is never refused: a replica sends nothing before it is durable, except a leader's own entries, and these do not
/// count as promises. The openings of a store have rising epochs, and a later opening reads everything that an earlier one made durable
/// (<see cref="Storage.IReplicaStorage"/>). So an opening never has less than what earlier ones have promised, in whatever order and
/// however late others hear it.
/// </para>
/// <para>
/// Why a rolled-back store does no harm: what it has lost matters only if somebody relies on it. A candidate or leader relies on its vote,
/// and a leader and its followers rely on its entries. They heard it from the replica, so they remember it, and one of them is asked. That
/// is the current leader or, if no leader is known, any replicas that form a majority with it (<see cref="PresentationAnswers"/>). A
/// restarted replica does not vote in the first election timeout, which gives the others time to answer. Some rollbacks cannot be detected:
/// if all who heard the missing part have forgotten it, because every other silo has crashed since; if they cannot be asked, because they
/// are down or cut off (with the rolled-back store, these are two failures at a time); if a copy of a store runs beside the original; or if
/// only entries are missing that a leader wrote in the last heartbeat interval before it stopped, or that a follower
/// committed on an offer without its acknowledgement reaching the leader.
/// </para>
/// </summary>
internal sealed partial class RollbackDetector(
    Storage.IReplicaStore store, ReplicaRecords records, ReplicaMetrics metrics, TimeProvider time, ILogger<RollbackDetector> logger)
{
    private const string AfterRollback = "It must not vote again. Start its silo with an empty store, under its old name";
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<GroupMember, Remembered> replicas = new();

    /// <summary>True if this opening of another replica was accepted here, and no later one. Requires that the replica is loaded.</summary>
    public bool ListensTo(GroupMember other, Guid storeId, ulong epoch, Guid openingId) =>
        replicas.TryGetValue(other, out var remembered) && remembered.IsOf(storeId, epoch, openingId);

    /// <summary>
    /// Like <see cref="ListensTo"/>, but sometimes reads the store again, because another silo with the same store may have accepted a
    /// later opening.
    /// </summary>
    public async ValueTask<bool> ListensToAsync(GroupMember other, Guid storeId, ulong epoch, Guid openingId)
    {
        if (ListensTo(other, storeId, epoch, openingId))
        {
            return true;
        }

        if (!replicas.TryGetValue(other, out var remembered) || remembered.Judging.CurrentCount == 0
            || epoch <= remembered.Memory.Epoch || !remembered.MayLook(time, LookAgain))
        {
            return false;
        }

        await LoadAsync(other);
        return ListensTo(other, storeId, epoch, openingId);
    }

    /// <summary>The store of the other replica's last accepted opening.</summary>
    public Guid StoreOf(GroupMember other) => Of(other).Memory.StoreId;

    /// <summary>Adds what the other replica has just promised.</summary>
    public void Hear(GroupMember other, Promises heard) => Of(other).Hear(heard);

    /// <summary>Reads what the store has. Another silo may have written it since the last time.</summary>
    public async ValueTask LoadAsync(GroupMember other)
    {
        var remembered = Of(other);
        await remembered.Judging.WaitAsync();
        try
        {
            await ReadAsync(other, remembered);
        }
        finally
        {
            remembered.Judging.Release();
        }
    }

    /// <summary>Compares a presentation with what is remembered. The consequences are durable when this returns.</summary>
    /// <exception cref="InvalidOperationException">Another presentation of the replica is being checked. Try again.</exception>
    public async ValueTask<(PresentationVerdict Verdict, string Detail)> JudgeAsync(GroupMember other, Presentation presented)
    {
        var home = await records.GetHomeAsync(other) ?? await records.RememberHomeAsync(other, presented.StoreId);
        if (home != presented.StoreId)
        {
            return (
                PresentationVerdict.NotTheHome, $"the home of replica {other} is store {home}, so the replica may not vote on store {presented.StoreId}");
        }

        // One at a time, so that records are written in the order of the decisions. Do not wait, because the disk may hang.
        var remembered = Of(other);
        if (!await remembered.Judging.WaitAsync(0))
        {
            throw new InvalidOperationException($"another check of replica {other} is in progress");
        }

        try
        {
            if (await ReadAsync(other, remembered) is { } known)
            {
                return (PresentationVerdict.RolledBack, known);
            }

            var memory = remembered.Memory;
            var (verdict, reason) = memory.Judge(presented);
            if (verdict == PresentationVerdict.RolledBack)
            {
                remembered.HasForgotten = true;
                metrics.RollbacksSeen.Add(1);
                LogRolledBack(logger, presented.StoreId, other, reason);
                var detail = DescribeRolledBack(presented.StoreId, other, reason);
                return (verdict, await records.AddRolledBackAsync(other, presented.StoreId, detail));
            }

            if (verdict == PresentationVerdict.Accepted && !memory.IsOf(presented.StoreId, presented.Epoch, presented.OpeningId))
            {
                memory = memory.After(presented);
                await store.PutRecordAsync(KeyOf(other), memory.Serialize());
                remembered.Take(memory);
            }

            return (verdict, reason);
        }
        finally
        {
            remembered.Judging.Release();
        }
    }

    /// <summary>Saves what was heard from the other replica.</summary>
    public async ValueTask SaveAsync(GroupMember other)
    {
        var remembered = Of(other);
        await remembered.Judging.WaitAsync();
        try
        {
            await ReadAsync(other, remembered);
            if (remembered.IsUnsaved)
            {
                await store.PutRecordAsync(KeyOf(other), remembered.Memory.Serialize());
            }
        }
        finally
        {
            remembered.Judging.Release();
        }
    }

    // Returns the reason if the replica's store was rolled back, otherwise null.
    private async ValueTask<string?> ReadAsync(GroupMember other, Remembered remembered)
    {
        if (await store.GetRecordAsync(KeyOf(other)) is { } bytes)
        {
            remembered.Take(PeerRecord.Deserialize(bytes.Span));
        }

        var rolledBack = await records.GetHomeAsync(other) is { } home ? await records.GetRolledBackAsync(other, home) : null;
        remembered.HasForgotten |= rolledBack is not null;
        return rolledBack;
    }

    private Remembered Of(GroupMember other) => replicas.GetOrAdd(other, static _ => new());

    private static string KeyOf(GroupMember other) => $"heard/{other}";

    /// <summary>Says that a store was rolled back, and what to do.</summary>
    public static string DescribeRolledBack(Guid storeId, GroupMember replica, string reason) =>
        $"store {storeId} of replica {replica} was rolled back: {reason}. {AfterRollback}";

    [LoggerMessage(
        1140, LogLevel.Error, "Store {StoreId} of replica {Replica} was rolled back: {Reason}. " + AfterRollback)]
    private static partial void LogRolledBack(ILogger logger, Guid storeId, GroupMember replica, string reason);

    /// <summary>What is remembered about one replica. Pumps add to it, and grains check it.</summary>
    private sealed class Remembered
    {
        private readonly Lock gate = new();
        private PeerRecord opening = PeerRecord.Nothing;
        private PeerRecord saved = PeerRecord.Nothing;
        private Promises promises;
        private long? lookedAt;
        private volatile bool hasForgotten;

        public SemaphoreSlim Judging { get; } = new(1);

        public bool HasForgotten
        {
            get => hasForgotten;
            set => hasForgotten = value;
        }

        public PeerRecord Memory
        {
            get
            {
                lock (gate)
                {
                    return opening.Promises == promises ? opening : opening = opening with { Promises = promises };
                }
            }
        }

        public bool IsUnsaved => Memory != saved;

        public bool IsOf(Guid storeId, ulong epoch, Guid openingId)
        {
            lock (gate)
            {
                return opening.IsOf(storeId, epoch, openingId) && !hasForgotten;
            }
        }

        public bool MayLook(TimeProvider time, TimeSpan period)
        {
            lock (gate)
            {
                if (lookedAt is { } before && time.GetElapsedTime(before) < period)
                {
                    return false;
                }

                lookedAt = time.GetTimestamp();
                return true;
            }
        }

        public void Hear(Promises heard)
        {
            lock (gate)
            {
                promises = promises.And(heard);
            }
        }

        /// <summary>Takes over what the store has.</summary>
        public void Take(PeerRecord stored)
        {
            lock (gate)
            {
                saved = stored;
                promises = promises.And(stored.Promises);
                if (stored.Epoch >= opening.Epoch)
                {
                    opening = stored;
                }
            }
        }
    }
}
