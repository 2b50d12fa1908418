using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace MultiDc.Storage;

/// <summary>
/// Keeps the <see cref="StoreMark"/> of an open store up to date. A failure loses no data, so it is only logged, once.
/// </summary>
internal sealed partial class StoreMarkWriter(string folder, Guid storeId, ILogger logger) : IDisposable
{
    private readonly Lock gate = new();
    private StoreMark mark = new(storeId, 0, 0, 0);
    private SafeFileHandle? file;
    private bool hasFailed;

    /// <summary>Notes that the write-ahead log is durable up to this sequence number.</summary>
    public void NoteSynced(ulong sequence) => Write(sequence, withManifest: false);

    /// <summary>Notes the length of the manifest, which grows with each flush.</summary>
    public void NoteManifest() => Write(0, withManifest: true);

    public void Dispose() => file?.Dispose();

    private void Write(ulong sequence, bool withManifest)
    {
        lock (gate)
        {
            try
            {
                var (manifest, bytes) = withManifest ? StoreFiles.ManifestOf(folder) : (mark.Manifest, mark.ManifestBytes);
                mark = new(storeId, Math.Max(sequence, mark.Sequence), manifest, bytes);
                file ??= File.OpenHandle(Path.Combine(folder, StoreMark.FileName), FileMode.OpenOrCreate, FileAccess.Write);
                RandomAccess.Write(file, mark.Encode(), 0);
            }
            catch (FileNotFoundException) when (withManifest)
            {
                // RocksDB has just replaced the manifest. The older mark is still true.
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                if (!hasFailed)
                {
                    hasFailed = true;
                    LogNotWritten(logger, folder, exception.Message);
                }
            }
        }
    }

    [LoggerMessage(
        2200, LogLevel.Warning,
        "Store in {Folder} could not note how long its files are; if one is cut short, the next start may not notice: {Reason}")]
    private static partial void LogNotWritten(ILogger logger, string folder, string reason);
}
