using System.Reflection;
using Orleans.Concurrency;
using Orleans.EventSourcing;
using Orleans.Placement;
using Orleans.Providers;
using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.SharedState;

public interface IPurseGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task AddAsync(int amount, int noteLength = 0);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> GetAsync();

    /// <summary>Activates the grain, without a transaction.</summary>
    Task<SiloAddress> WakeAsync();

    Task SleepAsync();
}

[GenerateSerializer, Alias("Coins")]
public sealed class Coins
{
    [Id(0)]
    public int Count { get; set; } = 1000;

    [Id(1)]
    public string Note { get; set; } = "";
}

[Reentrant, PreferLocalPlacement]
public sealed class PurseGrain([TransactionalState("coins")] ITransactionalState<Coins> coins) : Grain, IPurseGrain
{
    public Task AddAsync(int amount, int noteLength = 0) => coins.PerformUpdate(state =>
    {
        state.Count += state.Count + amount >= 0 ? amount : throw new InvalidOperationException("too few coins");
        state.Note = new('x', noteLength);
    });

    public Task<int> GetAsync() => coins.PerformRead(static state => state.Count);

    public Task<SiloAddress> WakeAsync() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public Task SleepAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface IDiaryGrain : IGrainWithStringKey
{
    /// <summary>Adds an item, whose id it takes from the state.</summary>
    Task AddAsync(int length = 1);

    Task AddAfterClockStepAsync();

    Task AddUnconfirmedAsync(int number);

    Task<bool> TryAddAsync();

    Task<int> CountAsync();
}

[GenerateSerializer, Alias("DiaryItem")]
public sealed record DiaryItem(int Number, string Text);

[GenerateSerializer, Alias("Diary")]
public sealed class Diary
{
    [Id(0)]
    public Dictionary<int, string> Items { get; set; } = [];
}

public abstract class DiaryGrain : JournaledGrain<Diary, DiaryItem>, IDiaryGrain
{
    public Task AddAsync(int length = 1)
    {
        RaiseEvent(new DiaryItem(State.Items.Count, new('x', length)));
        return ConfirmEvents();
    }

    // Orleans dates events by the system's clock, which a test cannot set back.
    public Task AddAfterClockStepAsync()
    {
        const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;
        var confirmed = AddAsync();
        var adaptor = GetType().GetProperty("LogViewAdaptor", Hidden)!.GetValue(this)!;
        var raised = ((object[])adaptor.GetType().GetMethod("GetCurrentBatchOfUpdates", Hidden)!.Invoke(adaptor, null)!).Single();
        raised.GetType().GetField("SubmissionTime")!.SetValue(raised, DateTime.UtcNow.AddHours(-1));
        return confirmed;
    }

    public Task AddUnconfirmedAsync(int number)
    {
        RaiseEvent(new DiaryItem(number, "x"));
        return Task.CompletedTask;
    }

    public Task<bool> TryAddAsync() => RaiseConditionalEvent(new DiaryItem(State.Items.Count, "x"));

    public async Task<int> CountAsync()
    {
        await RefreshNow();
        return State.Items.Count;
    }

    protected override void TransitionState(Diary state, DiaryItem @event) => state.Items[@event.Number] = @event.Text;
}

[LogConsistencyProvider(ProviderName = "LogStorage")]
public sealed class LogDiaryGrain : DiaryGrain;

public sealed class SnapshotDiaryGrain : DiaryGrain;

[StorageProvider(ProviderName = "merging")]
public sealed class MergingDiaryGrain : DiaryGrain;
