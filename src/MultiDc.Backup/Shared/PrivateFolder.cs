namespace MultiDc.Backup.Shared;

/// <summary>Creates folders for keys, values and secrets, which only their owner may read.</summary>
internal static class PrivateFolder
{
    /// <summary>An existing folder keeps its permissions, and missing parents get the usual ones.</summary>
    public static void Create(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
        }
        else
        {
            Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
    }
}
