using Orleans.Concurrency;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public interface IPriceGrain : IGrainWithStringKey
{
    /// <summary>Returns the price, the currency and the user of the request context.</summary>
    [ReadOnly, CachedRead]
    Task<List<string>> QuoteAsync(string currency);

    [ReadOnly, CachedRead]
    ValueTask<int> FailAsync();

    [ReadOnly, CachedRead]
    Task<int> AskOtherAsync(ITallyGrain other);

    /// <summary>Breaks the attribute's promise.</summary>
    [ReadOnly, CachedRead]
    Task<Guid> NewIdAsync();

    Task SetAsync(int value);

    Task SetBoxedAsync<T>(T value)
        where T : struct;

    /// <summary>Orleans cannot find its <c>MethodInfo</c>, because the type argument does not fit the overload.</summary>
    Task SetBoxedAsync<T>(T value, int radix)
        where T : class;

    /// <summary>Starts a timer that sets the price once the gate has opened, and then notes "ticked".</summary>
    Task SetByTimerAsync(int value);
}

/// <summary>Has its price only in memory, and notes "runs" for each read.</summary>
public sealed class PriceGrain(Notes notes) : Grain, IPriceGrain
{
    private int price;

    private string Key => this.GetPrimaryKeyString().Split('/')[^1];

    public Task<List<string>> QuoteAsync(string currency)
    {
        notes.Add(Key, "runs");
        return Task.FromResult<List<string>>([$"{price}", currency, $"{RequestContext.Get("user")}"]);
    }

    public ValueTask<int> FailAsync()
    {
        notes.Add(Key, "runs");
        throw new InvalidOperationException("no price");
    }

    public Task<int> AskOtherAsync(ITallyGrain other) => other.GetAsync();

    public Task<Guid> NewIdAsync() => Task.FromResult(Guid.NewGuid());

    public Task SetAsync(int value)
    {
        price = value;
        return Task.CompletedTask;
    }

    public Task SetBoxedAsync<T>(T value)
        where T : struct => SetAsync(Convert.ToInt32(value));

    public Task SetBoxedAsync<T>(T value, int radix)
        where T : class => SetAsync(Convert.ToInt32($"{value}", radix));

    public Task SetByTimerAsync(int value)
    {
        StartLaterAsync(this.RegisterGrainTimer(TickAsync, value, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan)).Ignore();
        return Task.CompletedTask;
    }

    private async Task StartLaterAsync(IGrainTimer waiting)
    {
        await notes.GateOf(Key).Task;
        waiting.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    private Task TickAsync(int value)
    {
        price = value;
        notes.Add(Key, "ticked");
        return Task.CompletedTask;
    }
}
