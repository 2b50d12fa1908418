using MultiDc.Raft;

namespace MultiDc.Trials.Histories;

/// <summary>A reader or a writer of a load. Loads differ in their keys and their pauses.</summary>
/// <param name="client">Runs and records its operations.</param>
/// <param name="writes">True for a writer.</param>
/// <param name="seed">The seed of the load.</param>
/// <param name="number">Its number in the load. Each worker has random choices of its own.</param>
internal sealed class RecordedWorker(RecordedClient client, bool writes, ulong seed, int number)
{
    public static SeededRandomSource RandomOf(ulong seed, int number) => new((seed * 1_000) + (ulong)number);

    /// <summary>Works on the thread pool until it is stopped. An operation that has started is not cancelled.</summary>
    /// <param name="nextKey">Chooses the key of each operation.</param>
    /// <param name="pause">Follows each operation. Null: none.</param>
    /// <param name="stop">Stops it.</param>
    public Task RunAsync(Func<IRandomSource, string> nextKey, Func<IRandomSource, Task>? pause, CancellationToken stop) => Task.Run(
        async () =>
        {
            var random = RandomOf(seed, number);
            while (!stop.IsCancellationRequested)
            {
                var key = nextKey(random);
                await (writes ? client.WriteAsync(key, random) : client.GetAsync(key));
                await (pause?.Invoke(random) ?? Task.CompletedTask);
            }
        },
        CancellationToken.None);
}
