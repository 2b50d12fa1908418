namespace MultiDc.CommandLine.Loading;

/// <summary>What became of the rows of a file.</summary>
internal sealed record LoadSummary
{
    /// <summary>Rows that are stored.</summary>
    public required long Loaded { get; init; }

    /// <summary>Rows that were left out, because an earlier run has stored them.</summary>
    public long LoadedBefore { get; init; }

    /// <summary>Rows that <c>--resume</c> would leave out now.</summary>
    public long CheckpointRows { get; init; }

    /// <summary>Rows that were left out, because their time to live had ended.</summary>
    public long Expired { get; init; }

    /// <summary>Rows that were left out, because their keys belong to running processes.</summary>
    public long OfProcesses { get; init; }

    /// <summary>Lines that were no rows.</summary>
    public required long Skipped { get; init; }

    /// <summary>Where they are; null: there are none.</summary>
    public LineNumbers? SkippedLines { get; init; }

    /// <summary>Rows that were refused.</summary>
    public required long Rejected { get; init; }

    /// <summary>Rows that may be stored or not.</summary>
    public required long Unknown { get; init; }

    /// <summary>Rows that nothing was done with, because an earlier one failed.</summary>
    public required long NotTried { get; init; }

    /// <summary>From the first row to the last answer.</summary>
    public required TimeSpan Elapsed { get; init; }

    /// <summary>The first row that failed, and how; null when none did.</summary>
    public required (BulkRow Row, WriteResult Result)? FirstFailure { get; init; }

    /// <summary>Something after which no line could be read any more; null when the file was read to its end.</summary>
    public required RowProblem? EndedBy { get; init; }

    /// <summary>True if the load has stopped because the file no longer has the rows that were checked.</summary>
    public bool HasFileChanged { get; init; }
}
