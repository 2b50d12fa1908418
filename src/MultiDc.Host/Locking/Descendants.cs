using MultiDc.Host.Shell;

namespace MultiDc.Host.Locking;

/// <summary>Finds a command and the processes below it, also those that have left their parent. Not safe for concurrent use.</summary>
/// <param name="holder">The process of multidc.</param>
/// <param name="ownsChildren">True if the holder adopts orphans, and has no children but the command's and its own helpers.</param>
/// <param name="mark">A variable that only the command has got. It tells its orphans when the holder cannot.</param>
/// <param name="isHelper">Tells the holder's helpers by their ids.</param>
internal sealed class Descendants(ProcessKey holder, bool ownsChildren, string mark, Func<int, bool> isHelper)
{
    private const int MaxSearches = 20;

    private HashSet<ProcessKey> known = [];

    public void Add(ProcessKey command) => known.Add(command);

    /// <summary>Those that run now, the oldest first.</summary>
    public ProcessEntry[] Find()
    {
        var running = ProcessEntry.All().Where(one => one.Key.Start >= holder.Start && !isHelper(one.Id)).ToArray();
        var adopter = ownsChildren && running.Any(one => one.Key == holder) ? holder.Id : -1;
        var found = running.Where(one => known.Contains(one.Key) || one.Parent == adopter || HasMark(one)).ToList();
        known = [.. found.Select(static one => one.Key)];
        var children = running.ToLookup(static one => one.Parent);
        for (var i = 0; i < found.Count; i++)
        {
            found.AddRange(children[found[i].Id].Where(child => known.Add(child.Key)));
        }

        return [.. found.OrderBy(static one => one.Key.Start)];
    }

    /// <summary>Kills all, and returns the ids of those that this user may not kill.</summary>
    public int[] Kill()
    {
        // All are stopped first. Then no script goes on to its next line, and no child is born that the last search has missed.
        // The limit is for a process that cannot be stopped, and starts ever more.
        HashSet<ProcessKey> stopped = [];
        for (var (round, before) = (0, -1); round < MaxSearches && (round < 2 || before != stopped.Count); round++)
        {
            before = stopped.Count;
            foreach (var one in Find().Where(one => stopped.Add(one.Key)))
            {
                Posix.Send(one.Id, Linux.StopSignal);
            }
        }

        return [.. stopped.Select(static one => one.Id).Where(static id => !Posix.Send(id, Signals.Kill))];
    }

    private bool HasMark(ProcessEntry process) => ProcessEntry.Read(process.Id, "environ").Split('\0').Contains(mark);
}
