namespace MultiDc.Backup.Stores;

/// <summary>Keeps objects as files. A share that hangs blocks only some threads of its own.</summary>
internal sealed class FolderStore(string root) : IBackupStore
{
    private static readonly SemaphoreSlim Threads = new(16);

    public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            var file = name == Bucket.FormatName ? Path.Combine(root, name) : FileOf(name);
            var folder = Path.GetDirectoryName(file)!;
            if (Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(root)) is { } above && !Directory.Exists(above))
            {
                throw new IOException($"the folder {above} does not exist. Mount or create it");
            }

            Create(folder);

            // All silos write the first object at once.
            BackupFolder.WriteWhole(file, content, $".{Guid.NewGuid():N}.new");
            DurableFolder.Sync(folder);
            return true;
        },
        cancellationToken);

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            try
            {
                using var file = File.OpenRead(FileOf(name));
                var content = new byte[Math.Min(file.Length, IBackupStore.MaxReadBytes)];
                file.ReadExactly(content);
                return content;
            }
            catch (IOException exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
            {
                return null;
            }
        },
        cancellationToken);

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            try
            {
                var paths = folder.Length == 0 ? EmptyFolder.ContentsOf(root) : Directory.EnumerateFileSystemEntries(FileOf(folder));
                return new StorePage(
                    [
                        .. paths.Select(static path => new FileInfo(path))
                            .Select(static file => new StoreItem(file.Name, file.Exists ? file.LastWriteTimeUtc : null)),
                    ],
                    null);
            }
            catch (DirectoryNotFoundException)
            {
                return new([], null);
            }
        },
        cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            var file = new FileInfo(FileOf(name));
            if (file.Exists)
            {
                file.Delete();
            }

            // The root always has a file.
            for (var above = file.Directory; above is { Exists: true } && !above.EnumerateFileSystemInfos().Any(); above = above.Parent)
            {
                above.Delete();
            }

            return true;
        },
        cancellationToken);

    public void Dispose()
    {
        // It keeps nothing open.
    }

    private static async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        await Threads.WaitAsync(cancellationToken).ConfigureAwait(false);
        return await Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .WaitAsync(cancellationToken).ConfigureAwait(false);

        T Run()
        {
            try
            {
                return work();
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                throw new BackupException(BackupError.FolderUnusable, exception.Message, exception);
            }
            finally
            {
                Threads.Release();
            }
        }
    }

    private static void Create(string folder)
    {
        if (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } above)
        {
            Create(above);
            PrivateFolder.Create(folder);
            DurableFolder.Sync(above);
        }
    }

    // A share that is not mounted looks like an empty folder.
    private string FileOf(string name) => File.Exists(Path.Combine(root, Bucket.FormatName)) ? Path.Combine(root, name)
        : throw new IOException($"{root} has lost its file '{Bucket.FormatName}'. Mount it again. If it is gone, restart this process");
}
