using Orleans.Concurrency;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Moving;

public interface IDiaryGrain : IGrainWithStringKey
{
    Task<string?> AppendAsync(string text);
}

public interface IEventDiaryGrain : IDiaryGrain;

public interface IViewDiaryGrain : IDiaryGrain;

public interface IPlainDiaryGrain : IDiaryGrain;

public interface ITwinGrain : IGrainWithStringKey;

public interface ISavingsGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> AddAsync(int amount);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> GetAsync();
}

public abstract class JournaledDiary : JournaledGrain<Basket, string>
{
    public async Task<string?> AppendAsync(string text)
    {
        RaiseEvent(text);
        await ConfirmEvents();
        return State.Item;
    }

    protected override void TransitionState(Basket state, string @event) => state.Item += @event;
}

[LogConsistencyProvider(ProviderName = "LogStorage")]
public sealed class EventDiaryGrain : JournaledDiary, IEventDiaryGrain;

public sealed class ViewDiaryGrain : JournaledDiary, IViewDiaryGrain;

public sealed class PlainDiaryGrain : Grain<Basket>, IPlainDiaryGrain
{
    public async Task<string?> AppendAsync(string text)
    {
        State.Item += text;
        await WriteStateAsync();
        return State.Item;
    }
}

/// <summary>Only their storages tell its two states apart.</summary>
public sealed class TwinGrain([PersistentState("state", "other")] IPersistentState<Basket> other) : Grain<Basket>, ITwinGrain
{
    public Basket Other => other.State;
}

[Reentrant]
public sealed class SavingsGrain([TransactionalState("deposit")] ITransactionalState<Deposit> deposit) : Grain, ISavingsGrain
{
    public Task<int> AddAsync(int amount) => deposit.PerformUpdate(state => state.Count += amount);

    public Task<int> GetAsync() => deposit.PerformRead(static state => state.Count);
}

[GenerateSerializer, Alias("Deposit")]
public sealed class Deposit
{
    [Id(0)]
    public int Count { get; set; } = 1000;
}

/// <summary>No two new ones are equal.</summary>
[GenerateSerializer, Alias("Voucher")]
public sealed class Voucher
{
    [Id(0)]
    public Guid Code { get; set; } = Guid.NewGuid();
}
