namespace MultiDc.Simulation.Transactions;

/// <summary>The steps of the protocol. A leader is killed after each of them.</summary>
internal enum ProtocolStep
{
    PrepareSent,
    PrepareApplied,
    DecideProposed,
    DecideApplied,
    FinishSent,
    FinishApplied,
    AskSent,
    AskApplied,
    ForgetProposed,
    ForgetApplied,
}

/// <summary>What a sweep must reach.</summary>
internal enum TransactionEvent
{
    CommittedInOneShard,
    CommittedInTwoShards,
    CommittedInThreeShards,
    ReadsValidated,
    ConditionFailed,
    LockShardDecided,
    LockShardPrepared,
    FormerHolderRefused,
    RefusedForLackOfRoom,
    OutcomeUnknown,
    IntentAborted,
    AskedAndCommitted,
    AskedAndAborted,
    DecideInLaterTerm,
    DecideRepeated,
    WriteHeldInLog,
    WriteWaited,
    BatchQueued,
    GetWaited,
    ScanWaited,
    FollowerRead,
    BoundedRead,
    SessionRead,
    LeaseExpired,
    LeaseOverdue,
    RevocationHeld,
    KeyExpired,
    CutExact,
    CutExactAfterPause,
    CutNotExact,
    CallRepeated,
    CallLate,
    ClientDied,
    SnapshotWithIntent,
    SnapshotWithDecision,
    RestartWithOpenTransactions,
    FellSilent,
}

/// <summary>Counts events, and the leaders that were killed.</summary>
internal sealed class TransactionCounts
{
    private static readonly int Events = Enum.GetValues<TransactionEvent>().Length;

    private static readonly string[] Names =
    [
        .. Enum.GetNames<TransactionEvent>(),
        .. Enum.GetNames<ProtocolStep>().SelectMany(static step => new[] { $"DeciderKilledAfter{step}", $"ParticipantKilledAfter{step}" }),
    ];

    private readonly long[] counts = new long[Names.Length];
    private readonly SortedDictionary<string, long> named = new(StringComparer.Ordinal);

    public IEnumerable<(string Name, long Count)> All =>
        named.Count > 0 ? named.Select(static one => (one.Key, one.Value)) : Names.Zip(counts);

    /// <summary>Counts an event of another world. Only those are told then.</summary>
    public void Hit(string name, long times = 1) => named[name] = named.GetValueOrDefault(name) + times;

    public void Hit(TransactionEvent kind) => counts[(int)kind]++;

    public void HitIf(bool happened, TransactionEvent kind) => counts[(int)kind] += happened ? 1 : 0;

    public void Killed(ProtocolStep after, bool isDecider) => counts[Events + (2 * (int)after) + (isDecider ? 0 : 1)]++;

    public void Add(TransactionCounts other)
    {
        other.named.ToList().ForEach(one => Hit(one.Key, one.Value));
        for (var i = 0; i < counts.Length; i++)
        {
            counts[i] += other.counts[i];
        }
    }
}
