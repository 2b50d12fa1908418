using System.Security.Cryptography;
using System.Text;
using MultiDc.CommandLine;

namespace MultiDc.Host.Backups;

/// <summary>The local copy from which a restore reads. It is not encrypted, so it stays only as long as the command runs.</summary>
internal sealed class FetchedFolder : IDisposable
{
    private readonly FileStream held;

    /// <param name="above">Where it is made.</param>
    /// <param name="purpose">The same purpose gets the same folder. So a repeated command removes what a killed one has left.</param>
    public FetchedFolder(string above, string purpose)
    {
        Path = System.IO.Path.Combine(above, $"fetched-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(purpose)))[..16]}");
        try
        {
            PrivateFolder.Create(above);
            held = new($"{Path}.lock", FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 0, FileOptions.DeleteOnClose);
            Delete();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable, $"the same restore runs already, or it needs another --work-folder: {exception.Message}");
        }
    }

    public string Path { get; }

    public void Dispose()
    {
        Delete();
        held.Dispose();
    }

    private void Delete()
    {
        if (Directory.Exists(Path))
        {
            Directory.Delete(Path, recursive: true);
        }
    }
}
