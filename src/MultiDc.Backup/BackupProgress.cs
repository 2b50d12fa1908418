namespace MultiDc.Backup;

/// <summary>What is being done with a keyspace.</summary>
public enum BackupStep
{
    /// <summary>What an interrupted backup has read is checked.</summary>
    Resuming,

    /// <summary>Keys are read from the system.</summary>
    Reading,

    /// <summary>What has changed meanwhile is added. This step counts nothing.</summary>
    Completing,

    /// <summary>The files of a backup are checked. This step counts on from one keyspace to the next.</summary>
    Checking,

    /// <summary>Keys are written to the system.</summary>
    Writing,
}

/// <summary>How far the work is. It is reported when step or keyspace change, and otherwise at most ten times per second.</summary>
/// <param name="Step">What is being done.</param>
/// <param name="Keyspace">With which keyspace.</param>
/// <param name="Keys">How many keys the step has done.</param>
/// <param name="Bytes">Their size in the backup.</param>
public sealed record BackupProgress(BackupStep Step, string Keyspace, long Keys, long Bytes)
{
    /// <summary>How many more keys a restore has left alone, because they have their values already.</summary>
    public long SameKeys { get; init; }

    /// <summary>A line for people.</summary>
    public override string ToString() => Step switch
    {
        BackupStep.Resuming => $"{Keyspace}: {ByteCount.Describe(Bytes)} of what was read before checked",
        BackupStep.Reading => $"{Keyspace}: {Counted.Of(Keys, "key")} read, {ByteCount.Describe(Bytes)}",
        BackupStep.Completing => $"{Keyspace}: adding what has changed meanwhile",
        BackupStep.Checking => $"{ByteCount.Describe(Bytes)} checked",
        _ => $"{Keyspace}: {Counted.Of(Keys, "key")} written" + (SameKeys > 0 ? $", {SameKeys} were the same already" : ""),
    };
}
