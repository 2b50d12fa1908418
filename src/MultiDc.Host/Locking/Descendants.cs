using System.Globalization;
using System.Runtime.InteropServices;
using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>
/// Remembers the processes below a command. A shell ends at a signal and leaves its children behind, and then nobody can tell whose they
/// were. Only Linux lists them. Not safe for concurrent use.
/// </summary>
internal sealed class Descendants
{
    // The start tells a process from a later one with the same number.
    private readonly HashSet<(int Id, string Start)> known = [];

    public bool IsEmpty => known.Count == 0;

    /// <summary>Forgets those that have ended, and adds the children of the others.</summary>
    /// <param name="command">The command's process. Null if it has ended.</param>
    public void Refresh(int? command)
    {
        if (!OperatingSystem.IsLinux() || (command is null && IsEmpty))
        {
            return;
        }

        var running = Directory.EnumerateDirectories("/proc").SelectMany(Read).ToArray();
        known.IntersectWith(running.Select(static one => (one.Id, one.Start)));
        for (var before = -1; before != known.Count;)
        {
            before = known.Count;
            var parents = known.Select(static one => one.Id).ToHashSet();
            known.UnionWith(running.Where(one => one.Parent == command || parents.Contains(one.Parent)).Select(one => (one.Id, one.Start)));
        }
    }

    public void Send(PosixSignal signal) => known.ToList().ForEach(one => Posix.Send(one.Id, signal));

    public void Kill() => known.ToList().ForEach(static one => Posix.Kill(one.Id));

    // proc(5): the name in brackets, then the state and the parent. The start is the 22nd field.
    private static (int Id, int Parent, string Start)[] Read(string folder)
    {
        try
        {
            return int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id)
                && File.ReadAllText(Path.Combine(folder, "stat")).Split(") ")[^1].Split(' ') is [not "Z", var parent, ..] fields
                ? [(id, int.Parse(parent, CultureInfo.InvariantCulture), fields[19])] : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It has just ended, or belongs to another user.
            return [];
        }
    }
}
