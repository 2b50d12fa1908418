namespace MultiDc.Client.Files;

/// <summary>Files that only their owner can read, and that end with their process even if it is killed.</summary>
internal static class TemporaryFile
{
    public static FileStream Open(string folder, int bufferBytes = 32 * 1024)
    {
        var path = Path.Combine(folder, $"multidc-{Guid.NewGuid():N}.tmp");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = bufferBytes };
        if (OperatingSystem.IsWindows())
        {
            options.Options = FileOptions.DeleteOnClose;
            return new(path, options);
        }

        options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var file = new FileStream(path, options);
        File.Delete(path);
        return file;
    }
}
