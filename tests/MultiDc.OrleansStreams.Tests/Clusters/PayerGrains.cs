using MultiDc.OrleansProviders;
using Orleans.Concurrency;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>Each event that it publishes must be matched by one unit of debit in its stored state.</summary>
public interface IPayer : IGrainWithStringKey
{
    /// <summary>Publishes to all streams and debits, but does not write.</summary>
    Task PayAsync(IAsyncStream<string>[] streams);

    Task PayAndCatchRefusalAsync(IAsyncStream<string>[] streams);

    /// <summary>Writes whenever an event is refused, and then continues.</summary>
    Task PayInPartsAsync(IAsyncStream<string>[] streams);

    Task PayWithWriteAsync(IAsyncStream<string>[] streams, bool changeThrows = false);

    Task PayWithAsyncChangeAsync(IAsyncStream<string> stream);

    /// <summary>Publishes two events, debits one, and throws.</summary>
    Task FailAsync(IAsyncStream<string> stream);

    [OneWay]
    Task FailOneWayAsync(IAsyncStream<string> stream);

    Task FailInTimerAsync(IAsyncStream<string> stream);

    IAsyncEnumerable<int> FailInEnumeratorAsync(IAsyncStream<string> stream);

    /// <summary><see cref="HidingFilter"/> hides its exception.</summary>
    Task FailBehindFilterAsync(IAsyncStream<string> stream);

    /// <summary>Throws without events of its own, once <see cref="PayAsync"/> has run.</summary>
    [AlwaysInterleave]
    Task FailAfterPaymentAsync();

    /// <summary>Writes, and returns the debit.</summary>
    Task<int> WriteAsync();
}

public interface IGlobalPayer : IPayer;

public interface IClusterPayer : IPayer;

public abstract class Payer(IPersistentState<int> debit, Journal journal) : Grain, IPayer
{
    private readonly TaskCompletionSource paid = new();

    public Task PayAsync(IAsyncStream<string>[] streams)
    {
        Array.ForEach(streams, static stream => stream.PublishWithNextWrite("credit"));
        debit.State += streams.Length;
        paid.TrySetResult();
        return Task.CompletedTask;
    }

    public Task PayAndCatchRefusalAsync(IAsyncStream<string>[] streams) =>
        Assert.ThrowsAsync<StreamRejectedException>(() => PayAsync(streams));

    public async Task PayInPartsAsync(IAsyncStream<string>[] streams)
    {
        foreach (var stream in streams)
        {
            if (await Record.ExceptionAsync(() => PayAsync([stream])) is not null)
            {
                await debit.WriteStateAsync();
                await PayAsync([stream]);
            }
        }
    }

    public Task PayWithWriteAsync(IAsyncStream<string>[] streams, bool changeThrows = false) => debit.WriteStateAsync(
        () =>
        {
            debit.State += streams.Length;
            if (changeThrows)
            {
                throw new InvalidOperationException("not enough money");
            }
        },
        streams.Select(static stream => stream.Event("credit")));

    public Task PayWithAsyncChangeAsync(IAsyncStream<string> stream) =>
        debit.WriteStateAsync(async () => await Task.Yield(), stream.Event("credit"));

    public async Task FailAsync(IAsyncStream<string> stream)
    {
        stream.PublishWithNextWrite("credit");
        await Task.Yield();
        stream.PublishWithNextWrite("credit");
        debit.State++;
        await journal.AddAsync(this.GetPrimaryKeyString(), "failing");
        throw new InvalidOperationException("not enough money");
    }

    public Task FailOneWayAsync(IAsyncStream<string> stream) => FailAsync(stream);

    public Task FailInTimerAsync(IAsyncStream<string> stream)
    {
        this.RegisterGrainTimer(() => FailAsync(stream), TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        return Task.CompletedTask;
    }

    public async IAsyncEnumerable<int> FailInEnumeratorAsync(IAsyncStream<string> stream)
    {
        yield return 1;
        await FailAsync(stream);
    }

    public Task FailBehindFilterAsync(IAsyncStream<string> stream) => FailAsync(stream);

    public async Task FailAfterPaymentAsync()
    {
        await journal.AddAsync(this.GetPrimaryKeyString(), "waiting");
        await paid.Task;
        throw new InvalidOperationException("wrong password");
    }

    public async Task<int> WriteAsync()
    {
        await debit.WriteStateAsync();
        return debit.State;
    }
}

[GlobalGrain]
public sealed class GlobalPayer([PersistentState("debit")] IPersistentState<int> debit, Journal journal)
    : Payer(debit, journal), IGlobalPayer;

public sealed class ClusterPayer([PersistentState("debit")] IPersistentState<int> debit, Journal journal)
    : Payer(debit, journal), IClusterPayer;

/// <summary>An application's filter that turns an exception into a result. It is registered after the streams.</summary>
public sealed class HidingFilter : IIncomingGrainCallFilter
{
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        try
        {
            await context.Invoke();
        }
        catch (InvalidOperationException) when (context.MethodName == nameof(IPayer.FailBehindFilterAsync))
        {
            context.Response = Orleans.Serialization.Invocation.Response.Completed;
        }
    }
}
