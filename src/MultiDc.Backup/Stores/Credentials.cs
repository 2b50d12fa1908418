namespace MultiDc.Backup.Stores;

/// <summary>Reads a file with lines of NAME=VALUE, as shells, systemd and AWS's tools write them.</summary>
internal static class Credentials
{
    /// <exception cref="BackupException">It cannot be read, or has a name twice.</exception>
    public static Func<string, string?> Read(string file)
    {
        var values = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var line in ReadText(file, "the credentials' file").Split(['\r', '\n'], StringSplitOptions.TrimEntries))
        {
            if (line is not ['#' or ';', ..] && line.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value]
                && !values.TryAdd(name.Split(' ')[^1], value.Trim('"', '\'')))
            {
                throw new BackupException(BackupError.InvalidArgument, $"{file} sets a name twice. It may have only one profile");
            }
        }

        return values.GetValueOrDefault;
    }

    /// <summary>Reads a small file. An error does not name a missing one, because somebody may have given the secret instead.</summary>
    public static string ReadText(string file, string what)
    {
        try
        {
            using var reader = new StreamReader(file);
            var text = new char[64 * 1024];
            return new(text, 0, reader.ReadBlock(text));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                exception is UnauthorizedAccessException ? $"{what} cannot be read: {exception.Message}"
                    : $"{what} does not exist. Check its path. It is not shown, because it may be the secret itself");
        }
    }
}
