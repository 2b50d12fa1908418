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

    /// <summary>When it is next deactivated, it sets the price to -1, notes "closed", and waits for the gate.</summary>
    Task CloseWhenDeactivatedAsync();

    /// <summary>Deactivates it in a call that does not revoke its results.</summary>
    [ReadOnly]
    Task SleepAsync();
}

/// <summary>Has its price only in memory, and notes "runs" for each read.</summary>
public sealed class PriceGrain(Notes notes) : Grain, IPriceGrain
{
    private int price;
    private bool closes;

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

    public Task CloseWhenDeactivatedAsync() => Task.FromResult(closes = true);

    public Task SleepAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (closes)
        {
            price = -1;
            notes.Add(Key, "closed");
            await notes.GateOf(Key).Task;
        }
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
