namespace MultiDc.CommandLine.Loading;

/// <summary>
/// The bytes of a file, of a pipe or of standard input (<c>-</c>). It is opened once, because a pipe has no second time: what is to be read
/// again is kept in a temporary file meanwhile.
/// </summary>
internal sealed class RowSource : IDisposable
{
    private readonly Stream stream;
    private FileStream? kept;

    /// <exception cref="RowFileException">It is not there, or cannot be opened.</exception>
    public RowSource(string path, Stream? standardInput)
    {
        if (path == "-")
        {
            stream = standardInput ?? throw new RowFileException("standard input cannot be read here: name a file");
            return;
        }

        if (!File.Exists(path))
        {
            throw new RowFileException(Directory.Exists(path) ? $"{path} is a folder: name a file" : $"file {path} does not exist");
        }

        try
        {
            stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0, FileOptions.SequentialScan);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new RowFileException($"file {path} cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>True if reading it twice takes a temporary file.</summary>
    public bool IsPipe => !stream.CanSeek;

    /// <summary>Everything from the beginning.</summary>
    /// <param name="isReadAgain">Whether it will be asked for once more.</param>
    /// <param name="cancellationToken">Ends a wait for a pipe.</param>
    public PeekableStream Read(bool isReadAgain, CancellationToken cancellationToken)
    {
        if (kept is not null || stream.CanSeek)
        {
            var whole = kept ?? stream;
            whole.Position = 0;
            return new(whole);
        }

        kept = isReadAgain ? CreateTemporary() : null;
        return new(stream, kept, cancellationToken);
    }

    public void Dispose()
    {
        stream.Dispose();
        kept?.Dispose();
    }

    private static FileStream CreateTemporary()
    {
        var path = Path.Combine(Path.GetTempPath(), $"multidc-load-{Guid.NewGuid():n}");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite };
        if (OperatingSystem.IsWindows())
        {
            options.Options = FileOptions.DeleteOnClose;
            return new(path, options);
        }

        // Without a name it is gone with this process, however that ends.
        var file = PrivateFile.Open(path, options);
        File.Delete(path);
        return file;
    }
}
