using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Raft;

namespace MultiDc.Trials.Bench;

/// <summary>Writes the keys of a benchmark in batches. A batch has keys of one shard.</summary>
internal sealed class BatchLoader(IMultiDcClient client, string keyspace, BenchOptions options)
{
    private readonly BenchData data = new(options.Keys, options.ValueBytes, options.Seed);

    /// <exception cref="CommandException">The keys could not be loaded.</exception>
    public async Task LoadAsync(CancellationToken stop)
    {
        var descriptor = await BenchKeyspace.FindAsync(client, keyspace, stop).ConfigureAwait(false);
        var random = new SeededRandomSource(options.Seed);
        await using var writer = new BulkWriter(client, keyspace, descriptor, options.Timeout, BulkWriter.DefaultConcurrency, stop);
        for (var (key, goesOn) = (0, true); goesOn && key < options.Keys; key++)
        {
            goesOn = await writer.AddAsync(new(new PutOperation(data.Key(key), data.Value(random)))).ConfigureAwait(false);
        }

        await writer.CompleteAsync().ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        if (writer.Failure is var (_, result))
        {
            throw CommandOutcomes.ExitCodeOf(result) == ExitCode.Rejected
                ? new CommandException(ExitCode.Rejected, $"a batch could not be loaded: {Outcomes.Describe(result)}")
                : new CommandException(ExitCode.Unavailable, $"a batch could not be loaded in {BulkWriter.MaxAttempts} attempts: {result}");
        }
    }
}
