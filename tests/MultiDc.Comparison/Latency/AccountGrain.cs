using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace MultiDc.Comparison.Latency;

[Alias("MultiDc.Comparison.IAccountGrain")]
internal interface IAccountGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task AddAsync(long amount);
}

[GenerateSerializer, Alias("MultiDc.Comparison.Account")]
internal sealed class Account
{
    [Id(0)]
    public long Balance { get; set; }
}

/// <summary>A participant in Orleans' transactions.</summary>
[Reentrant]
internal sealed class AccountGrain([TransactionalState("account")] ITransactionalState<Account> account) : Orleans.Grain, IAccountGrain
{
    public Task AddAsync(long amount) => account.PerformUpdate(state => state.Balance += amount);
}
