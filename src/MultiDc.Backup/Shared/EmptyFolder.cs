namespace MultiDc.Backup.Shared;

/// <summary>What counts when a command needs an empty folder. The root of a new volume is one, whatever its file system adds.</summary>
internal static class EmptyFolder
{
    // Of ext4, NetApp, snapper, ZFS, NTFS and macOS.
    private static readonly HashSet<string> OfFileSystems =
    [
        "lost+found", ".snapshot", ".snapshots", ".zfs", "System Volume Information", "$RECYCLE.BIN", ".DS_Store", ".fseventsd",
        ".Spotlight-V100", ".Trashes",
    ];

    /// <summary>The paths of the files and folders that somebody has put into a folder. None if it does not exist.</summary>
    public static IEnumerable<string> ContentsOf(string folder) => Directory.Exists(folder)
        ? Directory.EnumerateFileSystemEntries(folder).Where(static entry => !OfFileSystems.Contains(Path.GetFileName(entry)))
        : [];
}
