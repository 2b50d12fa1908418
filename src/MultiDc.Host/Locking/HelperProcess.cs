using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>A child of multidc that serves it. Only SIGKILL ends it, or the end of its input, which comes if multidc dies.</summary>
internal sealed class HelperProcess : IDisposable
{
    private readonly int pipe;
    private readonly ProcessKey? key;

    /// <exception cref="System.ComponentModel.Win32Exception">The system cannot start it.</exception>
    public HelperProcess(string path, string[] words, bool hasOwnSession)
    {
        // A killed runtime would leave the sockets of its diagnostics behind.
        (Id, pipe) = Linux.StartHelper(path, words, ["DOTNET_EnableDiagnostics=0", .. Linux.Variables()], hasOwnSession);
        key = ProcessEntry.Of(Id)?.Key;
    }

    public int Id { get; }

    public bool IsRunning => key is not null && ProcessEntry.Of(Id)?.Key == key;

    /// <summary>False if it has ended, or has not read for long.</summary>
    public bool TryWrite(ReadOnlySpan<byte> message) => Linux.Write(pipe, message, message.Length) == message.Length;

    public void Dispose()
    {
        if (IsRunning)
        {
            Posix.Send(Id, Signals.Kill);
        }

        _ = Posix.Close(pipe);
    }
}
