using System.Text;

namespace MultiDc.Host.Locking;

/// <summary>Names a process. Its start, in the kernel's ticks, tells it from a later one with the same id.</summary>
internal readonly record struct ProcessKey(int Id, long Start);

/// <summary>A running process, as Linux lists it in /proc.</summary>
internal sealed record ProcessEntry(ProcessKey Key, int Parent, int Group)
{
    public int Id => Key.Id;

    public static IEnumerable<ProcessEntry> All() => Directory.EnumerateDirectories("/proc")
        .Select(static folder => int.TryParse(Path.GetFileName(folder), out var id) ? Of(id) : null).OfType<ProcessEntry>();

    /// <summary>Null if it has ended.</summary>
    public static ProcessEntry? Of(int id)
    {
        // proc(5): the name in brackets, then state, parent and group. A zombie still runs if it has further threads.
        const int threads = 17, start = 19;
        return Read(id, "stat").Split(") ")[^1].Split(' ') is [var state, var parent, var group, ..] fields
            && (state is not ("Z" or "X") || int.Parse(fields[threads]) > 1)
            ? new(new(id, long.Parse(fields[start])), int.Parse(parent), int.Parse(group)) : null;
    }

    /// <summary>One of the files about a process, as <see cref="RawText"/>. Empty if it has ended, or belongs to another user.</summary>
    public static string Read(int id, string file)
    {
        try
        {
            return Encoding.Latin1.GetString(File.ReadAllBytes($"/proc/{id}/{file}"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
