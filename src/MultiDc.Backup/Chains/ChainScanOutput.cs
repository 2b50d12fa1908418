namespace MultiDc.Backup.Chains;

/// <summary>Uploads the parts of a scan, and adds them to the chain's log.</summary>
internal sealed class ChainScanOutput(ChainWork work, ChainName name, ChainLog log) : IScanOutput<ChainPart>
{
    public void Note(in BackupEntry entry) => log.Note(entry);

    public async Task<ChainPart> StoreAsync(BackupPart part, byte[] content, CancellationToken cancellationToken)
    {
        var own = work.Bucket.NewUnique();
        var stored = work.Bucket.Codec.Seal(name.Parts + own, content);
        await work.RepeatAsync(() => work.Bucket.PutAsync(name.Parts + own, stored, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return new(own, part);
    }

    public void Confirm(ChainPart stored) => log.Add(stored);
}
