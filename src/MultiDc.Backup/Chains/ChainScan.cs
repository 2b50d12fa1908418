using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Reads the keys of a chain, and uploads them as parts, several at once.</summary>
internal sealed class ChainScan(ChainWork work, KeyspaceDescriptor keyspace, ChainName name, ChainLog log, ChainLeases leases)
{
    private readonly RegisterScan registers = new(work.Source, keyspace);
    private long keys;
    private long bytes;

    /// <summary>Of registers: the greatest revision that was read.</summary>
    public Revision LastRevision => registers.LastRevision;

    /// <summary>Goes on behind the last part that the log has.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (cutter, pending) = (new PartCutter(keyspace), new Queue<Task<ChainPart>>());
        var entries = keyspace.HasRegisters ? registers.RunAsync(log.Scan.LastKey, null, cancellationToken)
            : PatientScan.RunAsync(work.Source, keyspace.Name, log.Scan.LastKey, null, cancellationToken, log.Position);
        try
        {
            await foreach (var found in entries.ConfigureAwait(false))
            {
                var entry = BackupEntry.Of(found);
                leases.Note(entry);
                await StoreAsync(cutter.Add(entry), PartWriter.PartsAtOnce - 1).ConfigureAwait(false);
                work.Source.Progress.Report(BackupStep.Reading, keyspace.Name, ++keys, bytes += EntryCodec.LengthOf(entry));
                await work.Source.Rate.SpendAsync(EntryCodec.LengthOf(entry), cancellationToken).ConfigureAwait(false);
            }

            await StoreAsync(cutter.Finish(), 0).ConfigureAwait(false);
            log.Add(null);
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(pending)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async ValueTask StoreAsync((BackupPart Part, byte[] Content)? ended, int maxPending)
        {
            if (ended is var (part, content))
            {
                pending.Enqueue(UploadAsync(part, content, stopping.Token));
            }

            while (pending.TryPeek(out var first) && (pending.Count > maxPending || first.IsCompleted))
            {
                log.Add(await pending.Dequeue().ConfigureAwait(false));
            }
        }
    }

    private async Task<ChainPart> UploadAsync(BackupPart part, byte[] content, CancellationToken cancellationToken)
    {
        var own = ChainName.NewUnique();
        var stored = work.Bucket.Codec.Seal(name.Parts + own, content);
        await work.RepeatAsync(() => work.Bucket.PutAsync(name.Parts + own, stored, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return new(own, part);
    }
}
