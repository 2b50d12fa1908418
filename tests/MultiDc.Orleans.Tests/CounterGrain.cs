namespace MultiDc.OrleansApplications.Tests;

public interface ICounterGrain : IGrainWithStringKey
{
    Task<int> AddAsync();

    Task<int> CountAsync(byte[] bytes);
}

/// <summary>Needs no provider, so every silo of these tests can run it.</summary>
public sealed class CounterGrain : Grain, ICounterGrain
{
    private int count;

    public Task<int> AddAsync() => Task.FromResult(++count);

    public Task<int> CountAsync(byte[] bytes) => Task.FromResult(bytes.Length);
}
