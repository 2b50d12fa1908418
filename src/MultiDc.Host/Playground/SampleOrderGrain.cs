using MultiDc.OrleansProviders;

namespace MultiDc.Host.Playground;

internal interface ISampleOrderGrain : IGrainWithIntegerKey
{
    /// <summary>Does nothing if the order exists.</summary>
    Task PlaceAsync(string customer, decimal total);
}

internal sealed class SampleOrder
{
    public string? Customer { get; set; }

    public decimal Total { get; set; }
}

/// <summary>Gives the playground's console a state with members, and an index.</summary>
[GlobalGrain]
[GrainType("order")]
internal sealed class SampleOrderGrain([PersistentState("order")] IPersistentState<SampleOrder> order) : Grain, ISampleOrderGrain
{
    public static readonly GrainIndex<SampleOrderGrain, SampleOrder, string> ByCustomer = new("by-customer", static one => one.Customer);

    public Task PlaceAsync(string customer, decimal total)
    {
        if (order.RecordExists)
        {
            return Task.CompletedTask;
        }

        order.State = new() { Customer = customer, Total = total };
        return order.WriteStateAsync();
    }
}
