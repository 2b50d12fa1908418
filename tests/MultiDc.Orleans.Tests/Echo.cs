namespace MultiDc.OrleansApplications.Tests;

public interface IEcho : IGrainObserver
{
    Task<int> RepeatAsync(int number);
}

/// <summary>An observer that answers.</summary>
internal sealed class Echo : IEcho
{
    public Task<int> RepeatAsync(int number) => Task.FromResult(number);
}
