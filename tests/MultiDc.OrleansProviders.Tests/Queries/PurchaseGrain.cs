using System.Text.Json.Serialization;
using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Queries;

[GenerateSerializer, Alias("Purchase")]
public sealed class Purchase
{
    [Id(0)]
    public string? Customer { get; set; }

    [Id(1)]
    public long Total { get; set; }

    [Id(2)]
    public string? Note { get; set; }

    [JsonIgnore]
    [field: NonSerialized]
    public string? NotStored { get; set; }
}

public interface IPurchaseGrain : IGrainWithStringKey
{
    Task SetAsync(string? customer, long total = 0, string? note = null);

    Task ClearAsync();

    Task ReadAsync();
}

public sealed class PurchaseGrain(
    [PersistentState("purchase")] IPersistentState<Purchase> purchase, [PersistentState("basket")] IPersistentState<Basket> basket)
    : Grain, IPurchaseGrain
{
    public Task SetAsync(string? customer, long total, string? note)
    {
        purchase.State = new() { Customer = customer, Total = total, Note = note };
        return purchase.WriteStateAsync();
    }

    public Task ClearAsync() => Task.WhenAll(purchase.ClearStateAsync(), basket.ClearStateAsync());

    public Task ReadAsync() => purchase.ReadStateAsync();
}

/// <summary>Classes without a grain interface, which nobody calls.</summary>
internal static class Unhosted
{
    [GrainType("a-grain-type-whose-name-is-longer-than-forty-characters")]
    internal sealed class LongNameGrain : Grain<Purchase>;

    internal sealed class TwoStoragesGrain : Grain
    {
        public TwoStoragesGrain(
            [PersistentState("one")] IPersistentState<Purchase> one, [PersistentState("two", "other")] IPersistentState<Purchase> two) =>
            States = [one, two];

        public IPersistentState<Purchase>[] States { get; }
    }

    internal sealed class TransactionalGrain<T>([TransactionalState("money")] ITransactionalState<T> money) : Grain
        where T : class, new()
    {
        public ITransactionalState<T> Money => money;
    }
}
