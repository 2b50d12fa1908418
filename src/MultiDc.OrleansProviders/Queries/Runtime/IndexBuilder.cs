using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>
/// Builds an index in one shard. The scan begins after the tracker exists, so a value that it misses was written later, with an entry or
/// a mark. Several builders may run at once.
/// </summary>
internal sealed class IndexBuilder(IndexDefinition index, KeyspaceShards shards, KeyspaceDescriptor keyspace, int shard)
{
    private const int KeysOfPage = 1000;

    private readonly StateReader states = new(shards.Keyspace, index.States, index.Select) { AreAlike = index.AreAlike };
    private readonly string progressKey = KeyspaceShards.FindKeyIn(keyspace, shard, index.Keys.Progress);

    // After a split, a batch could span shards. It is then rejected because the shard is gone, and not as a lasting mistake.
    private readonly MultiDcKeyspace ownShards = shards.Keyspace.Client.WritingOnlyTo(keyspace).Keyspace(keyspace.Name);

    /// <summary>Makes the index incomplete in all shards, by a write that does not maintain it. The next build deletes that key.</summary>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public static async Task ResetAsync(IndexDefinition index, KeyspaceShards shards)
    {
        var keyspace = await shards.DescribeAsync(CancellationToken.None).ConfigureAwait(false);
        var keys = Enumerable.Range(0, keyspace.ShardCount).Select(shard => KeyspaceShards.FindKeyIn(keyspace, shard, index.Keys.Progress));
        await Task.WhenAll(keys.Select(key => shards.Keyspace.WriteAsync(IndexWrites.Put(key), CancellationToken.None)))
            .ConfigureAwait(false);
    }

    /// <summary>Ends when the tracker is complete, or has been reset meanwhile.</summary>
    /// <exception cref="MultiDcException">A request has failed. A later call continues the build.</exception>
    public async Task BuildAsync(CancellationToken cancellationToken)
    {
        await InstallAsync(cancellationToken).ConfigureAwait(false);
        var request = new ShardPageRequest(keyspace, shard, KeyInterval.OfPrefix(index.Keys.AllProgress), BatchOperation.MaxOperations - 1);
        var saved = await shards.ReadAsync(request, cancellationToken).ConfigureAwait(false);
        if (TrackerRules.Find(saved, index.Tracked) is not { IsComplete: false, Generation: var generation })
        {
            return;
        }

        await IndexStatesAsync(FindProgress(saved, generation), generation, cancellationToken).ConfigureAwait(false);
        var complete = new TrackOperation(Encoding.UTF8.GetBytes(progressKey), TrackerStep.Complete, index.Tracked, generation);
        if (await TryAsync(complete, cancellationToken).ConfigureAwait(false))
        {
            WriteOperation[] cleanup = [Do.Delete(progressKey), .. saved.Entries.Select(static entry => new DeleteOperation(entry.Key))];
            await WriteAsync(cleanup, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task InstallAsync(CancellationToken cancellationToken)
    {
        var install = new TrackOperation(Encoding.UTF8.GetBytes(progressKey), TrackerStep.Install, index.Tracked);
        if (!await TryAsync(install, cancellationToken).ConfigureAwait(false))
        {
            throw new MultiDcRejectedException(
                RejectionReason.InvalidArgument,
                $"The index '{index.Keys.Id}' already exists for another grain class or state. Give this one another name or version.");
        }
    }

    private BuildProgress? FindProgress(ShardPage saved, Revision generation)
    {
        try
        {
            return saved.Entries.Select(StoredValue.JsonOf<BuildProgress>).FirstOrDefault(one => one.IsOf(keyspace.Group, generation));
        }
        catch (OrleansException)
        {
            // The record only saves time, and this build replaces it.
            return null;
        }
    }

    private async Task IndexStatesAsync(BuildProgress? progress, Revision generation, CancellationToken cancellationToken)
    {
        var count = progress?.States ?? 0;
        var request = states.PagesOf(keyspace, shard, KeysOfPage) with { LastKey = progress?.After };
        await foreach (var page in shards.ReadAllAsync(request, cancellationToken).ConfigureAwait(false))
        {
            List<WriteOperation> puts = [];
            await foreach (var read in states.ReadPageAsync(page.Entries, cancellationToken).ConfigureAwait(false))
            {
                count++;
                puts.AddRange(PutsFor(read));
            }

            await Task.WhenAll(puts.Chunk(BatchOperation.MaxOperations).Select(some => WriteAsync(some, cancellationToken)))
                .ConfigureAwait(false);
            if (page.HasMore)
            {
                var reached = new BuildProgress(keyspace.Group, generation.Value, page.Entries[^1].Key.ToArray(), count);
                await WriteAsync([Do.PutBytes(progressKey, StoredValue.OfJson(reached))], cancellationToken).ConfigureAwait(false);
            }
        }
    }

    // The puts have no condition, because a surplus entry is harmless. A mark makes queries report an unreadable state.
    private IEnumerable<WriteOperation> PutsFor(ReadState read)
    {
        if (read.Failure is not null)
        {
            yield return IndexWrites.Put(index.Keys.Mark(read.Tag));
        }
        else if (read.Value is { } value)
        {
            yield return IndexWrites.Put(index.Keys.Entry(value, read.Tag));
        }
    }

    private Task<Applied> WriteAsync(WriteOperation[] steps, CancellationToken cancellationToken) =>
        ownShards.WriteAsync(index.Maintain([], steps), cancellationToken);

    private async Task<bool> TryAsync(TrackOperation step, CancellationToken cancellationToken)
    {
        try
        {
            await ownShards.WriteAsync(step, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.PreconditionFailed)
        {
            return false;
        }
    }
}
