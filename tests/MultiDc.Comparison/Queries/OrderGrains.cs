namespace MultiDc.Comparison.Queries;

[GenerateSerializer, Alias("MultiDc.Comparison.OrderState")]
internal sealed class OrderState
{
    [Id(0)]
    public string Customer { get; set; } = "";

    [Id(1)]
    public string Note { get; set; } = "";

    /// <summary>A state of about 256 bytes, which differs from every earlier one.</summary>
    public static OrderState Of(string customer) => new() { Customer = customer, Note = $"{Guid.NewGuid()}".PadRight(200, 'x') };
}

[Alias("MultiDc.Comparison.IOrderGrain")]
internal interface IOrderGrain : IGrainWithStringKey
{
    [Alias("Set")]
    Task SetAsync(string customer);
}

internal abstract class OrderGrain(IPersistentState<OrderState> order) : Orleans.Grain, IOrderGrain
{
    public Task SetAsync(string customer)
    {
        order.State = OrderState.Of(customer);
        return order.WriteStateAsync();
    }
}

/// <summary>Has no index, and its own storage, so that it does not share a table with an index either.</summary>
[GrainType(Name)]
internal sealed class PlainOrderGrain([PersistentState(PlainOrderGrain.Name, PlainOrderGrain.Name)] IPersistentState<OrderState> order)
    : OrderGrain(order)
{
    public const string Name = "plain";
}

[GrainType(Name)]
internal sealed class FewOrdersGrain([PersistentState(FewOrdersGrain.Name)] IPersistentState<OrderState> order) : OrderGrain(order)
{
    public const string Name = "few";
}

[GrainType(Name)]
internal sealed class ManyOrdersGrain([PersistentState(ManyOrdersGrain.Name)] IPersistentState<OrderState> order) : OrderGrain(order)
{
    public const string Name = "many";
}
