using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Ring;

namespace MultiDc.Trials.Bench;

/// <summary>Writes the keys of a benchmark in batches. A batch has keys of one shard.</summary>
internal sealed class BatchLoader(IMultiDcClient client, string keyspace, BenchOptions options)
{
    private const int Loaders = 4;
    private const int Attempts = 5;

    private readonly BenchData data = new(options.Keys, options.ValueBytes, options.Seed);

    // A loader writes one block of keys at a time. Even if they are all in one shard, they are not too large for a batch.
    private readonly int keysPerBlock = Math.Clamp(BatchOperation.MaxBytes / 2 / (BenchData.KeyBytes + options.ValueBytes), 1, 4096);

    /// <exception cref="CommandException">The keys could not be loaded.</exception>
    public async Task LoadAsync(CancellationToken stop)
    {
        var descriptor = await BenchKeyspace.FindAsync(client, keyspace, stop).ConfigureAwait(false);
        await Parallel.ForAsync(
            0, ((options.Keys - 1) / keysPerBlock) + 1, new ParallelOptions { MaxDegreeOfParallelism = Loaders, CancellationToken = stop },
            (block, given) => new(LoadBlockAsync(descriptor, block * keysPerBlock, given))).ConfigureAwait(false);
    }

    private Task LoadBlockAsync(KeyspaceDescriptor descriptor, int first, CancellationToken stop)
    {
        var random = new SeededRandomSource(options.Seed + (ulong)first);
        return Task.WhenAll(Enumerable.Range(first, Math.Min(keysPerBlock, options.Keys - first))
            .Select(key => new PutOperation(data.Key(key), data.Value(random)))
            .GroupBy(put => descriptor.ShardOf(put.Key.Span).Number)
            .SelectMany(static shard => shard.Chunk(BatchOperation.MaxOperations))
            .Select(puts => WriteAsync(BatchOperation.Of(null, puts), stop)));
    }

    private async Task WriteAsync(BatchOperation batch, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            switch (await client.WriteAsync(keyspace, batch, options.Timeout, stop).ConfigureAwait(false))
            {
                case Applied:
                    return;
                case Rejected refusal when Outcomes.ExitCodeOf(refusal) == ExitCode.Rejected:
                    throw new CommandException(ExitCode.Rejected, $"a batch could not be loaded: {Outcomes.Describe(refusal)}");
                case var failure when attempt == Attempts:
                    throw new CommandException(ExitCode.Unavailable, $"a batch could not be loaded in {Attempts} attempts: {failure}");
            }
        }
    }
}
