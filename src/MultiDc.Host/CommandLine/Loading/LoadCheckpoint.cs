using System.Globalization;
using System.IO.Hashing;
using System.Text;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// A file that says how many rows of a load are stored. Its name has a hash of the keyspace's identity and one of all rows, so no other
/// load finds it. It is not flushed: a lost or damaged one only makes a load begin earlier.
/// </summary>
/// <param name="folder">Where checkpoints are kept.</param>
/// <param name="target">See <see cref="TargetOf"/>.</param>
/// <param name="digest">All rows of the file. Null if they are not known beforehand: then nothing is saved.</param>
/// <param name="warn">Is told once if the folder cannot be used. The load goes on.</param>
internal sealed class LoadCheckpoint(string folder, string target, RowDigest? digest, Action<string> warn)
{
    private const int Format = 1;

    private readonly string path = Path.Combine(folder, $"{target}-{digest}");
    private bool isBroken;

    /// <summary>How many rows it counts, as it was last read or saved.</summary>
    public long Rows { get; private set; }

    /// <summary>The user's folder for checkpoints. Null if the environment names none.</summary>
    public static string? FolderOf(Func<string, string?> variable, string kind) =>
        variable("XDG_STATE_HOME") is { Length: > 0 } state ? Path.Combine(state, "multidc", kind)
        : variable("LOCALAPPDATA") is { Length: > 0 } local ? Path.Combine(local, "multidc", kind)
        : variable("HOME") is { Length: > 0 } home ? Path.Combine(home, ".local", "state", "multidc", kind)
        : null;

    /// <summary>
    /// Identifies a keyspace among all systems. Its first index is the microsecond of its creation. Keyspaces from before release 0.3.0
    /// have none, so the addresses of their system stand in.
    /// </summary>
    public static string TargetOf(KeyspaceDescriptor keyspace, string addresses) =>
        HashOf($"{keyspace.Origin} {(keyspace.FirstIndex == 0 ? addresses : "")}");

    /// <summary>Reads <see cref="Rows"/>. Zero if there is no valid checkpoint.</summary>
    public long Read()
    {
        Try(() => Rows = File.Exists(path) && File.ReadAllText(path) is var text && text.Split(' ') is [_, var count, _]
            && long.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var rows) && text == TextOf(rows) ? rows : 0);
        return Rows;
    }

    public void Save(long rows)
    {
        if (digest is not null && rows != Rows)
        {
            Try(() =>
            {
                var next = $"{path}.{Environment.ProcessId}";
                PrivateFolder.Create(folder);
                File.WriteAllText(next, TextOf(rows));
                File.Move(next, path, overwrite: true);
                Rows = rows;
            });
        }
    }

    public void Delete() => Delete($"{Path.GetFileName(path)}*");

    /// <summary>Deletes all checkpoints of the keyspace, because a new load may overwrite the rows that they count.</summary>
    public void DeleteAll() => Delete($"{target}-*");

    private static string HashOf(string text) => Convert.ToHexStringLower(XxHash3.Hash(Encoding.UTF8.GetBytes(text)));

    private string TextOf(long rows) => $"{Format} {rows} {HashOf($"{Path.GetFileName(path)} {rows}")}\n";

    private void Delete(string pattern)
    {
        Rows = 0;
        Try(() => Array.ForEach(Directory.Exists(folder) ? Directory.GetFiles(folder, pattern) : [], File.Delete));
    }

    private void Try(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            if (!isBroken)
            {
                isBroken = true;
                warn($"multidc: no checkpoint for --resume can be kept in {folder}; set XDG_STATE_HOME: {exception.Message}");
            }
        }
    }
}
