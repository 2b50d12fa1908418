using MultiDc.Client.Files;

namespace MultiDc.Backup.Chains;

/// <summary>Keeps the sealed segments of all chains until the bucket takes them: some in memory, and then in a file.</summary>
/// <param name="folder">Returns the folder for the file.</param>
/// <param name="spareBytes">Returns how much space is left there. Null: it is not known.</param>
internal sealed class Spool(Func<string> folder, Func<long?> spareBytes) : IDisposable
{
    // The spare space was measured a while ago, and the store must not be the one that lacks it.
    private const long MarginBytes = 256 * 1024 * 1024;

    private readonly Lock gate = new();
    private FileStream? file;
    private long memoryBytes;
    private long fileBytes;
    private long fileEnd;

    public long MaxMemoryBytes { get; init; } = 16 * 1024 * 1024;

    public long MaxFileBytes { get; init; } = 1024 * 1024 * 1024;

    public long Bytes => Volatile.Read(ref memoryBytes) + Volatile.Read(ref fileBytes);

    public long Removed { get; private set; }

    /// <exception cref="BackupException">It is full.</exception>
    public Item Add(byte[] stored)
    {
        lock (gate)
        {
            if (memoryBytes == 0 || memoryBytes + stored.Length <= MaxMemoryBytes)
            {
                memoryBytes += stored.Length;
                return new(stored, 0, stored.Length);
            }

            if (fileEnd + stored.Length > MaxFileBytes || spareBytes() < MarginBytes)
            {
                throw Full("there is no room for more");
            }

            try
            {
                RandomAccess.Write((file ??= TemporaryFile.Open(folder(), 0)).SafeFileHandle, stored, fileEnd);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                throw Full($"the disk takes no more: {exception.Message}");
            }

            (fileBytes, fileEnd) = (fileBytes + stored.Length, fileEnd + stored.Length);
            return new(null, fileEnd - stored.Length, stored.Length);
        }
    }

    public byte[] Read(Item item)
    {
        if (item.InMemory is { } known)
        {
            return known;
        }

        lock (gate)
        {
            var stored = new byte[item.Length];
            file!.Position = item.Offset;
            file.ReadExactly(stored);
            return stored;
        }
    }

    public void Remove(Item item)
    {
        lock (gate)
        {
            Removed++;
            if (item.InMemory is not null)
            {
                memoryBytes -= item.Length;
            }
            else if ((fileBytes -= item.Length) == 0)
            {
                Dispose();
                (file, fileEnd) = (null, 0);
            }
        }
    }

    public void Dispose() => file?.Dispose();

    private BackupException Full(string why) =>
        new(BackupError.Unavailable, $"{ByteCount.Describe(Bytes)} of changes wait for the bucket, and {why}");

    public sealed record Item(byte[]? InMemory, long Offset, int Length);
}
