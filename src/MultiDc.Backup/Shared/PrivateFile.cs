namespace MultiDc.Backup.Shared;

/// <summary>Creates files for keys, values and secrets, which only their owner may read.</summary>
internal static class PrivateFile
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens a file. A new one gets the mode, and an existing one keeps its own.</summary>
    public static FileStream Open(string path, FileStreamOptions options, UnixFileMode mode = OwnerOnly)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        return new(path, options);
    }

    /// <summary>Creates or overwrites a file.</summary>
    public static FileStream Create(string path) => Open(path, new() { Mode = FileMode.Create, Access = FileAccess.Write });
}
