using System.Runtime.CompilerServices;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Reads the keys of a keyspace of registers, which has no scans. A majority of its acceptors lists them, and each is read by itself. So
/// they have no common moment.
/// </summary>
internal sealed class RegisterScan(SystemWork work, KeyspaceDescriptor keyspace)
{
    private const int ReadsAtOnce = 32;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The greatest revision that was read. Deleted keys have revisions too.</summary>
    public Revision LastRevision { get; private set; } = new(keyspace.FirstIndex);

    /// <summary>Returns the entries after one key and up to another, in key order. Null: from the first key, or up to the last.</summary>
    /// <exception cref="BackupException">The acceptors did not answer again and again, or refused.</exception>
    public async IAsyncEnumerable<KeyValueEntry> RunAsync(
        byte[]? after, byte[]? upTo, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var keys in ListAsync(after, upTo, cancellationToken).ConfigureAwait(false))
        {
            await foreach (var read in ReadAsync(keys, cancellationToken).ConfigureAwait(false))
            {
                if (read.Entry is { } entry)
                {
                    yield return entry;
                }
            }
        }
    }

    /// <summary>Like <see cref="RunAsync"/>, but returns pages of keys, including deleted ones.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>[]> ListAsync(
        byte[]? after, byte[]? upTo, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // A backup of Raft shards can have longer keys. No register lies between such a key and its beginning.
        var last = after is null ? default(ReadOnlyMemory<byte>?) : after.AsMemory(0, Math.Min(after.Length, RegisterLimits.MaxKeyBytes));
        while (true)
        {
            var page = await RepeatAsync(() => ListPageAsync(last, cancellationToken), static page => page.Rejection, cancellationToken)
                .ConfigureAwait(false);
            var keys = page.Entries.Select(static entry => entry.Key)
                .TakeWhile(key => upTo is null || key.Span.SequenceCompareTo(upTo) <= 0).ToArray();
            yield return keys;
            if (!page.HasMore || keys.Length < page.Entries.Count)
            {
                yield break;
            }

            last = keys[^1];
        }
    }

    /// <summary>Reads keys, several at a time, and returns them in the same order.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public async IAsyncEnumerable<ReadServed> ReadAsync(
        IEnumerable<ReadOnlyMemory<byte>> keys, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var some in keys.Chunk(ReadsAtOnce))
        {
            var reads = await Task.WhenAll(some.Select(key => RepeatAsync(
                () => work.Client.GetAsync(keyspace.Name, key, ReadLevel.Linearizable, work.Timeout, cancellationToken),
                static read => read as ReadRejected, cancellationToken))).ConfigureAwait(false);
            foreach (var read in reads.Cast<ReadServed>())
            {
                LastRevision = new(Math.Max(LastRevision.Value, read.Revision.Value));
                yield return read;
            }
        }
    }

    private Task<ScanReply> ListPageAsync(ReadOnlyMemory<byte>? after, CancellationToken cancellationToken) =>
        new GrainRequest<IRegisterGrain, ScanReply>(
            work.Client.Links?.Local ?? default, grain => grain.ListKeysAsync(keyspace.Group, after),
            static page => page.Rejection is { } rejection ? new Rejected(rejection.Reason, rejection.Detail) : null,
            static failure => new([], false, failure is Rejected rejected
                ? new(rejected.Reason, rejected.Detail) : new(RejectionReason.Unavailable, ((Unknown)failure).Detail)))
        {
            IsRead = true,
        }.SendAsync(work.Client.Links, work.Timeout, cancellationToken);

    private async Task<T> RepeatAsync<T>(Func<Task<T>> ask, Func<T, ReadRejected?> rejectionOf, CancellationToken cancellationToken)
    {
        for (var retries = new Retries(work.Progress) { Pause = Pause }; ;)
        {
            var answer = await ask().ConfigureAwait(false);
            if (rejectionOf(answer) is not { } rejection)
            {
                return answer;
            }

            await retries.WaitOrThrowAsync(BackupProblem.Of(keyspace.Name, rejection.Reason, rejection.Detail), cancellationToken)
                .ConfigureAwait(false);
        }
    }
}
