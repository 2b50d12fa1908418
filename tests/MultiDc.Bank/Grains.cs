using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.Transactions.Abstractions;

namespace MultiDc.Bank;

internal interface ICounterGrain : IGrainWithStringKey
{
    Task<int> GetAsync();

    /// <summary>Adds one if the counter has this value. Returns the value that it had.</summary>
    Task<int> IncrementAsync(int expected);

    Task<string> GetClusterAsync();

    Task<int> GetProcessAsync();
}

/// <summary>A counter that rarely changes, and that other clusters read from their caches.</summary>
internal interface IPriceGrain : IGrainWithStringKey
{
    [ReadOnly, OrleansProviders.CachedRead]
    Task<int> GetAsync();

    /// <inheritdoc cref="ICounterGrain.IncrementAsync"/>
    Task<int> IncrementAsync(int expected);
}

internal interface IAccountGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task AddAsync(int amount);

    [Transaction(TransactionOption.Join)]
    Task<int> GetAsync();
}

internal interface IJournalGrain : IGrainWithStringKey
{
    Task AppendAsync(string entry);

    Task<string[]> ListAsync();
}

/// <summary>It answers from memory. That is right only if it has no second activation.</summary>
internal abstract class NumberGrain(IPersistentState<int> stored) : Grain
{
    public Task<int> GetAsync() => Task.FromResult(stored.State);

    public async Task<int> IncrementAsync(int expected)
    {
        if (stored.State != expected)
        {
            return stored.State;
        }

        stored.State++;
        try
        {
            await stored.WriteStateAsync();
            return expected;
        }
        catch
        {
            // The next call must not see what was not stored.
            DeactivateOnIdle();
            throw;
        }
    }
}

internal sealed class CounterGrain([PersistentState("count")] IPersistentState<int> stored, IOptions<ClusterOptions> cluster)
    : NumberGrain(stored), ICounterGrain
{
    public Task<string> GetClusterAsync() => Task.FromResult(cluster.Value.ClusterId);

    public Task<int> GetProcessAsync() => Task.FromResult(Environment.ProcessId);
}

internal sealed class PriceGrain([PersistentState("price")] IPersistentState<int> stored) : NumberGrain(stored), IPriceGrain;

[GenerateSerializer]
internal sealed class Balance
{
    [Id(0)]
    public int Amount { get; set; }
}

[Reentrant]
internal sealed class AccountGrain([TransactionalState("balance")] ITransactionalState<Balance> balance) : Grain, IAccountGrain
{
    public Task AddAsync(int amount) => balance.PerformUpdate(state => state.Amount += amount);

    public Task<int> GetAsync() => balance.PerformRead(static state => state.Amount);
}

internal sealed class JournalGrain : JournaledGrain<List<string>, string>, IJournalGrain
{
    public Task AppendAsync(string entry)
    {
        RaiseEvent(entry);
        return ConfirmEvents();
    }

    public Task<string[]> ListAsync() => Task.FromResult(State.ToArray());

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}
