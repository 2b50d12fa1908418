namespace MultiDc.OrleansProviders.Tests.Queries;

public interface ILabelGrain<T> : IGrainWithIntegerCompoundKey
{
    Task SetAsync(string customer, T note);
}

public sealed class LabelGrain<T> : Grain<Purchase>, ILabelGrain<T>
{
    public Task SetAsync(string customer, T note)
    {
        State = new() { Customer = customer, Note = $"{note}" };
        return WriteStateAsync();
    }
}
