using System.ComponentModel;
using System.Globalization;

namespace MultiDc.Host.Locking;

/// <summary>
/// Tells which signals others got besides multidc. A signal does not say whether it was sent to a process or to its group. So an idle
/// <c>cat</c> blocks them, and Linux lists those that wait for it.
/// </summary>
/// <param name="hasOwnSession">True if it is outside our process group.</param>
internal sealed class SignalProbe(bool hasOwnSession) : IDisposable
{
    private readonly string? program = Executable.FindStandard("cat");
    private HelperProcess? process;

    /// <summary>Null if it does not run.</summary>
    public int? Id => process?.Id;

    /// <summary>The set of signals that it got since the last call. The first call starts it.</summary>
    public ulong Take()
    {
        if (program is null || PendingOf(process) == 0)
        {
            return 0;
        }

        // Only a new process has an empty set. It starts before the last look at the old one, so that no signal is missed.
        using var old = process;
        try
        {
            process = new(program, ["cat"], hasOwnSession);
        }
        catch (Win32Exception)
        {
            // No more processes are allowed now. The next call tries again, and until then the job does as without cat.
            process = null;
        }

        return PendingOf(old) ?? 0;
    }

    public void Dispose() => process?.Dispose();

    private static ulong? PendingOf(HelperProcess? helper)
    {
        var status = helper is null ? [] : ProcessEntry.Read(helper.Id, "status").Split('\n');
        return SetOf("ShdPnd:") & SetOf("SigBlk:") & ~SetOf("SigIgn:");

        ulong? SetOf(string name) => Array.Find(status, line => line.StartsWith(name, StringComparison.Ordinal)) is { } found
            ? ulong.Parse(found.AsSpan(name.Length), NumberStyles.HexNumber) : null;
    }
}
