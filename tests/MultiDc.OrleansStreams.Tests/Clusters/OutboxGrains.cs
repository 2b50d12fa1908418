using MultiDc.OrleansProviders;

namespace MultiDc.OrleansStreams.Tests.Clusters;

public interface IOutboxWriter : IGrainWithStringKey
{
    /// <summary>Counts the item in memory, and publishes it with the next write.</summary>
    Task AddAsync(IAsyncStream<string> stream, string item);

    Task WriteAsync(int padding = 0);

    /// <summary>Retries once in the same call. False if both attempts have failed.</summary>
    Task<bool> TryWriteAsync();

    /// <inheritdoc cref="TryWriteAsync"/>
    Task<bool> TryClearAsync();

    /// <summary>Reads the state again, and returns its count.</summary>
    Task<int> ReadAsync();
}

public interface IGlobalOutboxWriter : IOutboxWriter;

public interface IClusterOutboxWriter : IOutboxWriter;

public interface IWriterWithoutState : IGrainWithStringKey
{
    Task AddAsync(IAsyncStream<string> stream, string item);
}

[GenerateSerializer]
public sealed class OutboxWriterState
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public string? Padding { get; set; }
}

public abstract class OutboxWriter : Grain<OutboxWriterState>, IOutboxWriter
{
    public Task AddAsync(IAsyncStream<string> stream, string item)
    {
        stream.PublishWithNextWrite(item);
        State.Count++;
        return Task.CompletedTask;
    }

    public Task WriteAsync(int padding = 0)
    {
        State.Padding = new('x', padding);
        return WriteStateAsync();
    }

    public Task<bool> TryWriteAsync() => TryTwiceAsync(() => WriteStateAsync());

    public Task<bool> TryClearAsync() => TryTwiceAsync(() => ClearStateAsync());

    public async Task<int> ReadAsync()
    {
        await ReadStateAsync();
        return State.Count;
    }

    private static async Task<bool> TryTwiceAsync(Func<Task> change) =>
        await Record.ExceptionAsync(change) is null || await Record.ExceptionAsync(change) is null;
}

[GlobalGrain]
public sealed class GlobalOutboxWriter : OutboxWriter, IGlobalOutboxWriter;

public sealed class ClusterOutboxWriter : OutboxWriter, IClusterOutboxWriter;

public sealed class WriterWithoutState : Grain, IWriterWithoutState
{
    public Task AddAsync(IAsyncStream<string> stream, string item)
    {
        stream.PublishWithNextWrite(item);
        return Task.CompletedTask;
    }
}

public interface IWriterWithTwoStates : IGrainWithStringKey
{
    Task AddAsync(IAsyncStream<string> stream, string item, bool readsOther, bool readsOwn);

    Task<int> CountAsync();
}

public sealed class WriterWithTwoStates(
    [PersistentState("own")] IPersistentState<OutboxWriterState> own, [PersistentState("other")] IPersistentState<OutboxWriterState> other)
    : Grain, IWriterWithTwoStates
{
    public async Task AddAsync(IAsyncStream<string> stream, string item, bool readsOther, bool readsOwn)
    {
        await own.WriteStateAsync();
        stream.PublishWithNextWrite(item);
        own.State.Count++;
        if (readsOther)
        {
            await other.ReadStateAsync();
        }

        if (readsOwn)
        {
            await own.ReadStateAsync();
        }

        await own.WriteStateAsync();
    }

    public async Task<int> CountAsync()
    {
        await own.ReadStateAsync();
        return own.State.Count;
    }
}
