using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Runtime.Placement;
using Orleans.Streams;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

public interface ITallyGrain : IGrainWithStringKey
{
    Task<int> GetAsync();

    Task<int> AddAsync();

    [OneWay, ResponseTimeout("00:00:02")]
    Task AddOneWayInHasteAsync();

    [OneWay]
    Task AddOneWayAsync();

    Task<int> AddToAsync(ITallyGrain other);

    Task AddWhenDeactivatedAsync();

    /// <summary>Before it adds, it tells the first of these grains to do the same with the rest, through a cluster grain.</summary>
    Task CallAndAddWhenDeactivatedAsync(string[] keys);

    Task CallFromThreadPoolAndAddWhenDeactivatedAsync(ITallyGrain other);

    /// <summary>Notes "waits", and calls the other grain some time after the gate has opened.</summary>
    Task<int> AddToLaterAsync(ITallyGrain other, int milliseconds);

    Task<(string Silo, Guid Memory)> DescribeAsync();

    Task<T> EchoAsync<T>(T value);

    Task<(object? Value, string Trace)> ContextAsync();

    Task ThrowAsync(Exception exception);

    IAsyncEnumerable<int> CountToAsync(int last);

    /// <summary>Notes "waits", and returns after <see cref="GoOnAsync"/>.</summary>
    Task WaitAsync(CancellationToken cancellationToken);

    Task WaitForGrainTokenAsync(GrainCancellationToken token);

    [AlwaysInterleave]
    Task GoOnAsync();

    [ResponseTimeout("00:00:01")]
    Task AddInHasteAsync();

    Task<int> CallBackThroughAsync(ITallyGrain other);

    Task<int> WaitAndCallBackThroughAsync(ITallyGrain other);

    [AlwaysInterleave]
    Task InterleaveAsync();

    Task<string> TellAsync(ITallyObserver observer);

    Task RemindAsync();

    Task SubscribeAsync();

    Task MigrateAsync(SiloAddress target);

    Task SleepAsync();
}

public interface ITallyObserver : IGrainObserver
{
    Task<string> AskAsync();

    void Tell();
}

public interface IBoxGrain<T> : IGrainWithStringKey
{
    Task<T?> SwapAsync(T value);
}

public interface INearGrain : IGrainWithStringKey
{
    Task<string> ClusterAsync();

    Task PassOnAsync(string[] keys);
}

/// <summary>What grains and filters of all silos have done.</summary>
public sealed class Notes
{
    private readonly ConcurrentDictionary<string, int> counts = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> gates = new();

    public int this[string key, string what] => counts.GetValueOrDefault($"{key} {what}");

    public void Add(string key, string what) => counts.AddOrUpdate($"{key} {what}", 1, static (_, count) => count + 1);

    public TaskCompletionSource GateOf(string key) =>
        gates.GetOrAdd(key, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
}

[PreferLocalPlacement]
public sealed class TallyGrain([PersistentState("tally")] IPersistentState<int> tally, Notes notes, ILocalSiloDetails silo)
    : Grain, ITallyGrain, IRemindable, IGrainMigrationParticipant
{
    private Guid memory = Guid.NewGuid();
    private bool addsWhenDeactivated;
    private string[] calledWhenDeactivated = [];
    private ITallyGrain? calledFromThreadPool;

    private string Key => this.GetPrimaryKeyString();

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        notes.Add(Key, "activated");
        if (Key.EndsWith("-rereads", StringComparison.Ordinal))
        {
            await tally.WriteStateAsync(cancellationToken).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await tally.ReadStateAsync(cancellationToken);
        }
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (calledWhenDeactivated.Length > 0)
        {
            await GrainFactory.GetGrain<INearGrain>(Key).PassOnAsync(calledWhenDeactivated);
        }

        if (calledFromThreadPool is not null)
        {
            await Task.Run(calledFromThreadPool.AddAsync, CancellationToken.None);
        }

        if (addsWhenDeactivated)
        {
            await AddAsync();
        }
    }

    public Task CallAndAddWhenDeactivatedAsync(string[] keys)
    {
        calledWhenDeactivated = keys;
        return AddWhenDeactivatedAsync();
    }

    public Task CallFromThreadPoolAndAddWhenDeactivatedAsync(ITallyGrain other)
    {
        calledFromThreadPool = other;
        return AddWhenDeactivatedAsync();
    }

    public async Task<int> AddToLaterAsync(ITallyGrain other, int milliseconds)
    {
        await WaitAsync(default);
        await Task.Delay(milliseconds);
        return await other.AddAsync();
    }

    public Task<int> GetAsync() => Task.FromResult(tally.State);

    public async Task<int> AddAsync()
    {
        tally.State++;
        await tally.WriteStateAsync();
        return tally.State;
    }

    public Task AddOneWayAsync() => AddAsync();

    public Task AddOneWayInHasteAsync() => AddAsync();

    public Task AddInHasteAsync() => AddAsync();

    public Task<int> AddToAsync(ITallyGrain other) => other.AddAsync();

    public Task AddWhenDeactivatedAsync() => Task.FromResult(addsWhenDeactivated = true);

    public Task<(string Silo, Guid Memory)> DescribeAsync() => Task.FromResult((silo.Name, memory));

    public Task<T> EchoAsync<T>(T value) => Task.FromResult(value);

    public Task<(object? Value, string Trace)> ContextAsync() =>
        Task.FromResult((RequestContext.Get("user"), $"{Activity.Current?.TraceId}"));

    public Task ThrowAsync(Exception exception)
    {
        notes.Add(Key, "throws");
        return notes[Key, "throws"] == 1 ? throw exception : Task.CompletedTask;
    }

    public IAsyncEnumerable<int> CountToAsync(int last) => AsyncEnumerable.Range(1, last);

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        notes.Add(Key, "waits");
        try
        {
            await notes.GateOf(Key).Task.WaitAsync(cancellationToken);
        }
        finally
        {
            notes.Add(Key, "has waited");
        }
    }

    public Task WaitForGrainTokenAsync(GrainCancellationToken token) => WaitAsync(token.CancellationToken);

    public Task GoOnAsync() => Task.FromResult(notes.GateOf(Key).TrySetResult());

    public async Task<int> CallBackThroughAsync(ITallyGrain other)
    {
        using var scope = RequestContext.AllowCallChainReentrancy();
        return await other.AddToAsync(this.AsReference<ITallyGrain>());
    }

    public async Task<int> WaitAndCallBackThroughAsync(ITallyGrain other)
    {
        await WaitAsync(default);
        return await CallBackThroughAsync(other);
    }

    public Task InterleaveAsync() => Task.CompletedTask;

    public Task<string> TellAsync(ITallyObserver observer)
    {
        observer.Tell();
        return observer.AskAsync();
    }

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(300));

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        notes.Add(Key, $"ticks in {silo.Name}");
        if (tally.State > 0 && await this.GetReminder(reminderName) is { } reminder)
        {
            await this.UnregisterReminder(reminder);
        }
    }

    public Task SubscribeAsync() => this.GetStreamProvider("events").GetStream<int>("news").SubscribeAsync((_, _) => AddAsync());

    public Task MigrateAsync(SiloAddress target)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, target);
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    public Task SleepAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext) => dehydrationContext.TryAddValue("memory", memory);

    public void OnRehydrate(IRehydrationContext rehydrationContext) => rehydrationContext.TryGetValue("memory", out memory);
}

public sealed class BoxGrain<T> : Grain, IBoxGrain<T>
{
    private T? content;

    public Task<T?> SwapAsync(T value)
    {
        (var before, content) = (content, value);
        return Task.FromResult(before);
    }
}

[ClusterGrain]
public sealed class NearGrain(ILocalSiloDetails silo) : Grain, INearGrain
{
    public Task<string> ClusterAsync() => Task.FromResult(silo.ClusterId);

    public Task PassOnAsync(string[] keys) => GrainFactory.GetGrain<ITallyGrain>(keys[0]).CallAndAddWhenDeactivatedAsync(keys[1..]);
}
