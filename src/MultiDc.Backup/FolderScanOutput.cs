namespace MultiDc.Backup;

/// <summary>Stores the parts of a scan in a folder.</summary>
/// <param name="folder">The folder.</param>
/// <param name="onPart">Gets every stored part, in key order.</param>
internal sealed class FolderScanOutput(BackupFolder folder, Action<BackupPart> onPart) : IScanOutput<BackupPart>
{
    public void Note(in BackupEntry entry)
    {
        // A folder backup asks for times to live at its end.
    }

    public async Task<BackupPart> StoreAsync(BackupPart part, byte[] content, CancellationToken cancellationToken)
    {
        await folder.StoreAsync(part, content).ConfigureAwait(false);
        return part;
    }

    public void Confirm(BackupPart stored) => onPart(stored);
}
