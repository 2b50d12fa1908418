using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Slows writers while a follower or the silo's store is behind. A request is admitted before any work on it begins, so a transaction
/// that has prepared is never kept from its decision. Any thread may call it.
/// </summary>
internal sealed class WriteAdmission(ReplicaPumpSetup setup, PublishedStatus status, CatchUpThrottle catchUp)
{
    // What LogEntry.SizeBytes adds to a command.
    private const int EntryHeaderBytes = 32;

    /// <summary>True while this replica leads, and writes have a limit.</summary>
    public bool IsLimited => status.Current.Role == RaftRole.Leader && (catchUp.IsOn || Load is { HasPressure: true });

    /// <inheritdoc cref="SiloLoad.ChunkDelay"/>
    public TimeSpan ChunkDelay => Load?.ChunkDelay ?? TimeSpan.Zero;

    // The ring's shard is never slowed: everything else depends on it.
    private SiloLoad? Load => setup.Sender.Address.Shard == ShardId.Ring ? null : setup.Load;

    /// <inheritdoc cref="SiloLoad.AdmitsEntries"/>
    public bool AdmitsEntries(long bytes) => Load?.AdmitsEntries(bytes) ?? true;

    /// <summary>False if the rows of a split must wait, for a busy store or for a replica that catches up.</summary>
    public bool AdmitsImport(int bytes) => !IsLimited || (!catchUp.IsOn && (Load?.AdmitsWrite(bytes, false) ?? true));

    /// <summary>Returns null if the write may go on now.</summary>
    public Rejected? Admit(WriteRequest request, bool hasPriority)
    {
        if (!IsLimited)
        {
            return null;
        }

        var bytes = KeyValueCommandCodec.LengthOf(new WriteCommand(request.Session, request.Sequence, request.Operation));
        var storedBytes = bytes + (int)PatchOperation.ExpansionOf(request.Operation);
        var isUrgent = (hasPriority && storedBytes <= SiloLoad.VitalWriteBytes) || request.Operation is FinishOperation or AskOperation;
        if (catchUp.IsOn
            && catchUp.Admit(request.Session, request.Sequence, EntryHeaderBytes + bytes, isUrgent, request.Timeout) is { } early)
        {
            return early;
        }

        if (Load?.AdmitsWrite(storedBytes, isUrgent) ?? true)
        {
            return null;
        }

        setup.Metrics.RefusedBusy.Add(1);
        return new(RejectionReason.Overloaded, "the silo's disk is behind with earlier writes") { RetryAfter = setup.Options.RetryAfter };
    }
}
