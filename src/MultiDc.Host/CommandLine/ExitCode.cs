namespace MultiDc.CommandLine;

/// <summary>How <c>multidc</c> ends: part of its interface, so numbers never change. From 64 up they are those of sysexits.h.</summary>
internal enum ExitCode
{
    /// <summary>Done.</summary>
    Done = 0,

    /// <summary>There is no such key, keyspace, service or token.</summary>
    KeyNotFound = 1,

    /// <summary>The command line is wrong.</summary>
    WrongUsage = 2,

    /// <summary>The operation was refused, did not happen and never will, for example because a compare-and-set found another value.</summary>
    Rejected = 3,

    /// <summary>The write may have happened, or may still happen.</summary>
    UnknownOutcome = 4,

    /// <summary>Nothing happened, because nothing answered in time or everything is too busy; try again.</summary>
    Unavailable = 5,

    /// <summary>
    /// <c>demo</c>, <c>drill</c>: the verdict is a violation. <c>drill</c> also ends with it if the trial was too weak to prove anything.
    /// </summary>
    Violation = 6,

    /// <summary><c>store</c>, <c>backup</c>: the store or backup is damaged; what was found is told.</summary>
    StoreDamaged = 7,

    /// <summary><c>doctor</c>, <c>access revoke</c>: something should be mended; what it is, is told.</summary>
    NeedsMending = 8,

    /// <summary><c>lock</c>: the lock was lost while the command ran.</summary>
    LockLost = 9,

    /// <summary><c>load</c>, <c>demo</c>, <c>batch</c>: the file cannot be read or has bad lines. <c>export</c>: not all is text.</summary>
    BadInputFile = 65,

    /// <summary><c>run</c>: a port is in use, or a service the silo needs does not answer.</summary>
    ServiceUnavailable = 69,

    /// <summary>A bug: something happened that nobody thought of.</summary>
    InternalError = 70,

    /// <summary><c>run</c>, <c>demo</c>, <c>store</c>, <c>certs</c>, <c>backup</c>: the folder cannot be used.</summary>
    DataFolderUnusable = 73,

    /// <summary>The output cannot be written, for example to a full disk. What the command has done stays done.</summary>
    OutputFailed = 74,

    /// <summary><c>run</c>: the silo's cluster has declared it dead; start it again.</summary>
    DeclaredDead = 75,

    /// <summary>The configuration is missing or wrong.</summary>
    WrongConfiguration = 78,

    /// <summary><c>lock</c>: its command cannot be started. Shells have the same number.</summary>
    ProgramNotStarted = 127,

    /// <summary>Ended by Ctrl-C or SIGTERM before it was done.</summary>
    Cancelled = 130,
}
