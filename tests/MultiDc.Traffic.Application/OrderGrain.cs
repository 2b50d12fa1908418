namespace MultiDc.Traffic.Application;

internal interface IOrderGrain : IGrainWithStringKey
{
    /// <summary>Writes a state that has nothing in common with the former one.</summary>
    Task ReplaceAsync(int lines);

    /// <summary>Writes the state with another quantity in one line, if it has lines.</summary>
    Task ChangeQuantityAsync();

    /// <summary>Neither reads nor writes the store.</summary>
    Task<string> GetClusterAsync();
}

internal sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order, ILocalSiloDetails silo) : Grain, IOrderGrain
{
    public Task ReplaceAsync(int lines)
    {
        order.State = Order.Create(lines);
        return order.WriteStateAsync();
    }

    public Task ChangeQuantityAsync()
    {
        var lines = order.State.Lines;
        if (lines.Count == 0)
        {
            order.State.Changes++;
        }
        else
        {
            lines[Random.Shared.Next(lines.Count)].Quantity++;
        }

        return order.WriteStateAsync();
    }

    public Task<string> GetClusterAsync() => Task.FromResult(silo.ClusterId);
}
