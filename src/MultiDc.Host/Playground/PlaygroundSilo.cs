using MultiDc.Trials.Launching;

namespace MultiDc.Host.Playground;

/// <summary>What a datacenter's process does.</summary>
internal enum SiloState
{
    Starting,
    Running,
    Killed,
}

/// <summary>One process of a datacenter, from its start to its end. The cluster's lock guards it.</summary>
/// <param name="process">The process, which has been started.</param>
/// <param name="datacenter">The index of its datacenter.</param>
/// <param name="number">Counts the starts of all datacenters.</param>
internal sealed class PlaygroundSilo(SiloProcess process, int datacenter, int number) : IDisposable
{
    private CancellationTokenSource? answering;

    public string Name => process.Name;

    public int Datacenter => datacenter;

    public int Number => number;

    public SlowDisk SlowDisk { get; } = new(process.Folder);

    public SiloState State { get; private set; }

    public int? ProcessId => State == SiloState.Killed ? null : process.Id;

    /// <summary>True if its process has ended, and the playground has not ended it.</summary>
    public bool HasDied => State != SiloState.Killed && !process.IsRunning;

    /// <summary>Null if its web face does not answer. Otherwise a token that is cancelled when it stops answering.</summary>
    public CancellationToken? Answering => HasDied ? null : answering?.Token;

    /// <summary>Notes the outcome of a question to its web face.</summary>
    public void Note(bool answers, bool isReady)
    {
        if (answers && State != SiloState.Killed)
        {
            answering ??= new();
            State = isReady ? SiloState.Running : State;
        }
        else
        {
            // Those who wait must not continue under the cluster's lock.
            _ = answering?.CancelAsync();
            answering = null;
        }
    }

    /// <summary>Kills the process, and waits for its end.</summary>
    public void Dispose()
    {
        if (State != SiloState.Killed)
        {
            State = SiloState.Killed;
            Note(answers: false, isReady: false);
            process.Dispose();
            SlowDisk.TurnOff();
        }
    }
}
