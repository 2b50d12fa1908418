namespace MultiDc.Backup.Tests.Backups;

/// <summary>A folder for the backups of one test. It does not exist at first.</summary>
internal abstract class TemporaryBackupFolder : IDisposable
{
    public string Path => Parent.File("backups of shop");

    public BackupFolder Folder => new(Path);

    /// <summary>The newest backup.</summary>
    public BackupManifest Newest => BackupManifest.Read(Folder, Folder.List()[^1]);

    protected TemporaryFolder Parent { get; } = new();

    /// <summary>What a process would leave if it were killed now.</summary>
    public string CopyFolder()
    {
        var copy = Parent.New();
        Directory.CreateDirectory(System.IO.Path.Combine(copy, "backups"));
        File.Copy(System.IO.Path.Combine(Path, "format"), System.IO.Path.Combine(copy, "format"));

        // The parts come last, so that all that the other files name are there.
        foreach (var source in Directory.GetFiles(Folder.Unfinished).Concat(
            Directory.EnumerateFiles(System.IO.Path.Combine(Path, "parts"), "*", SearchOption.AllDirectories)))
        {
            if (!source.EndsWith(".new", StringComparison.Ordinal))
            {
                var target = System.IO.Path.Combine(copy, System.IO.Path.GetRelativePath(Path, source));
                Directory.CreateDirectory(System.IO.Path.GetDirectoryName(target)!);
                using var from = new FileStream(source, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                using var to = File.Create(target);
                from.CopyTo(to);
            }
        }

        return copy;
    }

    /// <summary>Puts a copy in the place of the folder.</summary>
    public void Replace(string copy)
    {
        Directory.Delete(Path, recursive: true);
        Directory.Move(copy, Path);
    }

    public void Dispose() => Parent.Dispose();
}
