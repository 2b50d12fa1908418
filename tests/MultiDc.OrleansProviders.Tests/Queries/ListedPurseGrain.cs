using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Queries;

public interface IListedPurseGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Create)]
    Task AddAsync(long amount);

    [Transaction(TransactionOption.Create)]
    Task<long> GetAsync();
}

[GrainType("listed-purse")]
public sealed class ListedPurseGrain([TransactionalState("money")] ITransactionalState<Purchase> money) : Grain, IListedPurseGrain
{
    public Task AddAsync(long amount) => money.PerformUpdate(state => state.Total += amount);

    public Task<long> GetAsync() => money.PerformRead(static state => state.Total);
}
