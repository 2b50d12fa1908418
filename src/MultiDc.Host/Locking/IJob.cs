namespace MultiDc.Host.Locking;

/// <summary>A command that was started under a lock, with the processes below it. It has our standard streams.</summary>
internal interface IJob : IDisposable
{
    /// <summary>Takes a signal that multidc has got. Any thread may call it.</summary>
    void Pass(int signal);

    /// <summary>Blocks until the job ends, and returns the command's exit code. Null if the lock was lost: then it was killed.</summary>
    int? WaitOrKill(CancellationToken lost);
}
