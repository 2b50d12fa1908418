using System.Runtime.CompilerServices;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Where the parts of a scan go: a folder or a chain.</summary>
/// <typeparam name="TStored">Describes a part that is stored.</typeparam>
internal interface IScanOutput<TStored>
{
    /// <summary>Called for each entry, before its part is stored.</summary>
    void Note(in BackupEntry entry);

    /// <summary>Stores a part durably. Several calls run at once.</summary>
    Task<TStored> StoreAsync(BackupPart part, byte[] content, CancellationToken cancellationToken);

    /// <summary>Called in key order, once a part and all parts before it are stored. A later scan can continue from there.</summary>
    void Confirm(TStored stored);
}

/// <summary>
/// Reads a keyspace while it is written. The scan reads every key once, each at a different moment, and the watch returns all changes since
/// before the scan. Together they give the state at any revision after the scan.
/// </summary>
internal sealed class KeyspaceReader(SystemWork work, KeyspaceDescriptor keyspace)
{
    private readonly RegisterScan registers = new(work, keyspace);

    /// <summary>For progress reports: the keys that were scanned, including those of an earlier process.</summary>
    public long Keys { get; set; }

    /// <summary>For progress reports: the size of those keys and their values.</summary>
    public long Bytes { get; set; }

    /// <summary>For registers: the greatest revision that was read.</summary>
    public Revision LastRevision => registers.LastRevision;

    /// <summary>The changes of one revision, as a backup stores them.</summary>
    public static IEnumerable<BackupEntry> ChangesOf(WatchBatch batch) => batch.Events.Select(change =>
        change.Entry is { } present ? BackupEntry.Of(present) : new(change.Key, null, batch.Revision.Value, 0));

    /// <summary>Returns all changes after a position, or from now on if that is null.</summary>
    /// <exception cref="WatchCompactedException">Silos have forgotten changes that are needed.</exception>
    /// <exception cref="MultiDcUnavailableException">A shard did not answer, or the keyspace no longer has these shards.</exception>
    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        WatchToken? after, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var all = WatchFilter.Prefix(default) with { MayLag = true };
        var start = after is null ? WatchStart.Now : WatchStart.After(after);
        await foreach (var batch in work.Client.WatchAsync(keyspace.Name, all, start, timeout, cancellationToken).ConfigureAwait(false))
        {
            // Requests go by name, so other shards may answer.
            if (batch.Token.Keyspace != keyspace.Group)
            {
                throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, "it was split, or dropped and created again");
            }

            yield return batch;
        }
    }

    /// <summary>Reads the keys, cuts them into parts, and stores those.</summary>
    /// <param name="after">The last key that an earlier scan has confirmed. Null: begin at the first key.</param>
    /// <param name="watched">The position of the watch. No page may be older. Ignored for registers.</param>
    /// <param name="output">Gets the parts.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    /// <exception cref="BackupException">A shard did not answer again and again, or refused.</exception>
    public async Task ScanAsync<TStored>(
        byte[]? after, WatchToken? watched, IScanOutput<TStored> output, CancellationToken cancellationToken)
    {
        using var storing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var cutter = new PartCutter(keyspace);
        var pending = new Queue<Task<TStored>>();
        var entries = keyspace.HasRegisters ? registers.RunAsync(after, null, cancellationToken)
            : PatientScan.RunAsync(work, keyspace.Name, after, null, cancellationToken, watched);
        try
        {
            await foreach (var found in entries.ConfigureAwait(false))
            {
                var entry = BackupEntry.Of(found);
                var length = EntryCodec.LengthOf(entry);
                output.Note(entry);
                Store(cutter.Add(entry));
                await ConfirmAsync(maxPending: PartWriter.PartsAtOnce - 1).ConfigureAwait(false);
                work.Progress.Report(BackupStep.Reading, keyspace.Name, ++Keys, Bytes += length);
                await work.Rate.SpendAsync(length, cancellationToken).ConfigureAwait(false);
            }

            Store(cutter.Finish());
            await ConfirmAsync(maxPending: 0).ConfigureAwait(false);
        }
        finally
        {
            // After a failure, the parts before the first failed one need not be read again.
            await storing.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(pending)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (pending.TryDequeue(out var first) && first.IsCompletedSuccessfully)
            {
                output.Confirm(first.Result);
            }
        }

        void Store((BackupPart Part, byte[] Content)? ended)
        {
            if (ended is var (part, content))
            {
                pending.Enqueue(output.StoreAsync(part, content, storing.Token));
            }
        }

        async ValueTask ConfirmAsync(int maxPending)
        {
            while (pending.TryPeek(out var first) && (pending.Count > maxPending || first.IsCompleted))
            {
                // A part that fails stays first in the queue, so that no later one is confirmed.
                output.Confirm(await first.ConfigureAwait(false));
                _ = pending.Dequeue();
            }
        }
    }
}
