using System.Runtime.CompilerServices;
using Orleans.Concurrency;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.OrleansApplications.Tests.Differential;

public interface ISumGrain : IGrainWithStringKey
{
    Task<int> AddAsync(int amount, bool store);

    [ReadOnly]
    Task<int> GetSumAsync();

    Task<string> GetClusterAsync();
}

public interface IPurseGrain : ISumGrain;

/// <summary>Work that runs after its call has returned leaves a mark, so that a program can wait for it.</summary>
public interface IProgramGrain : ISumGrain
{
    Task<int> AddToAsync(IProgramGrain other, int amount);

    [AlwaysInterleave]
    Task<string[]> GetMarksAsync();

    Task<string> DescribeContextAsync(IProgramGrain? next);

    Task FailAsync(string reason);

    IAsyncEnumerable<int> CountAsync(int count, CancellationToken cancellationToken);

    Task StartTimerAsync(string mark, TimeSpan due);

    Task RemindAsync(string mark, TimeSpan due, TimeSpan period);

    Task<string[]> ListRemindersAsync();

    Task WaitForCancellationAsync(string mark, CancellationToken cancellationToken);

    [OneWay]
    Task MarkLaterAsync(string mark, CancellationToken cancellationToken);

    Task PublishAsync(StreamId stream, string mark);

    Task StoreAndDeactivateAsync();
}

public interface ILedgerGrain : IProgramGrain;

public interface IListenerGrain : IProgramGrain;

public interface IRoomGrain : IProgramGrain
{
    Task<int> RememberAsync(int amount);

    Task JoinAsync(IRoomObserver observer);

    Task<string[]> AnnounceAsync(string text);
}

public interface IRoomObserver : IGrainObserver
{
    Task<string> HearAsync(string text);
}

[GenerateSerializer]
public sealed class ProgramState
{
    [Id(0)]
    public int Sum { get; set; }

    [Id(1)]
    public List<string> Marks { get; set; } = [];
}

[GenerateSerializer]
public sealed class ProgramException(string message) : Exception(message);

public abstract class SumGrain(ILocalSiloDetails silo) : Grain<ProgramState>, ISumGrain
{
    public async Task<int> AddAsync(int amount, bool store)
    {
        State.Sum += amount;
        if (store)
        {
            await WriteStateAsync();
        }

        return State.Sum;
    }

    public Task<int> GetSumAsync() => Task.FromResult(State.Sum);

    public Task<string> GetClusterAsync() => Task.FromResult(silo.ClusterId);
}

/// <summary>Has only its state, so it can follow its callers whenever that is stored.</summary>
public sealed class PurseGrain(ILocalSiloDetails silo) : SumGrain(silo), IPurseGrain;

/// <summary>Also has timers and reminders.</summary>
public abstract class ProgramGrain(ILocalSiloDetails silo) : SumGrain(silo), IProgramGrain, IRemindable
{
    public const string StreamProvider = "events";

    public Task<int> AddToAsync(IProgramGrain other, int amount) => other.AddAsync(amount, store: true);

    public Task<string[]> GetMarksAsync() => Task.FromResult(State.Marks.ToArray());

    public async Task<string> DescribeContextAsync(IProgramGrain? next)
    {
        var own = $"{RequestContext.Get(ProgramFilter.RoleKey)} through {RequestContext.Get(ProgramFilter.PathKey)}";
        return next is null ? own : $"{own}, then {await next.DescribeContextAsync(null)}";
    }

    public Task FailAsync(string reason) => throw new ProgramException(reason);

    public async IAsyncEnumerable<int> CountAsync(int count, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var first = State.Sum;
        for (var i = 0; i < count; i++)
        {
            await Task.Yield();
            yield return first + i;
        }
    }

    public Task StartTimerAsync(string mark, TimeSpan due)
    {
        IGrainTimer? timer = null;
        timer = this.RegisterGrainTimer(
            async () =>
            {
                await MarkAsync(mark);
                timer!.Dispose();
            },
            due,
            Timeout.InfiniteTimeSpan);
        return Task.CompletedTask;
    }

    public Task RemindAsync(string mark, TimeSpan due, TimeSpan period) => this.RegisterOrUpdateReminder(mark, due, period);

    public async Task<string[]> ListRemindersAsync() => [.. (await this.GetReminders()).Select(static one => one.ReminderName).Order()];

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        await this.UnregisterReminder((await this.GetReminder(reminderName))!);
        await MarkAsync(reminderName);
    }

    public async Task WaitForCancellationAsync(string mark, CancellationToken cancellationToken)
    {
        await MarkAsync($"{mark} began");
        try
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
        finally
        {
            await MarkAsync(mark);
        }
    }

    public async Task MarkLaterAsync(string mark, CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken);
        await MarkAsync(mark);
    }

    public Task PublishAsync(StreamId stream, string mark) =>
        this.GetStreamProvider(StreamProvider).GetStream<string>(stream).OnNextAsync(mark);

    public async Task StoreAndDeactivateAsync()
    {
        await WriteStateAsync();
        DeactivateOnIdle();
    }

    protected Task MarkAsync(string mark)
    {
        State.Marks.Add(mark);
        return WriteStateAsync();
    }
}

public sealed class LedgerGrain(ILocalSiloDetails silo) : ProgramGrain(silo), ILedgerGrain;

/// <summary>Also consumes a stream.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class ListenerGrain(ILocalSiloDetails silo) : ProgramGrain(silo), IListenerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "programs";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync((mark, _) => MarkAsync(mark));
}

/// <summary>Also has a counter and observers, which exist only in memory.</summary>
public sealed class RoomGrain(ILocalSiloDetails silo) : ProgramGrain(silo), IRoomGrain
{
    private readonly List<IRoomObserver> observers = [];
    private int remembered;

    public Task<int> RememberAsync(int amount) => Task.FromResult(remembered += amount);

    public Task JoinAsync(IRoomObserver observer)
    {
        observers.Add(observer);
        return Task.CompletedTask;
    }

    public Task<string[]> AnnounceAsync(string text) => Task.WhenAll(observers.Select(observer => observer.HearAsync(text)));
}
