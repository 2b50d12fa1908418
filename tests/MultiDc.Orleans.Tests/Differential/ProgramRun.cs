using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Streams;

namespace MultiDc.OrleansApplications.Tests.Differential;

/// <summary>Runs one program, and records what the application observes. It knows only Orleans' API.</summary>
internal sealed class ProgramRun(string key, IReadOnlyList<IClusterClient> callers, TimeSpan reminderPeriod)
{
    private const string EventMark = "event";
    private const int Listener = 1;
    private const int BurstCalls = 130;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<(int Grain, string Mark)> expectedMarks = [];
    private readonly ConcurrentQueue<string> clientEvents = new();

    // Orleans holds observers weakly.
    private readonly List<Observer> observers = [];
    private int expectedClientEvents;

    /// <summary>Whether a burst has moved its grain to another cluster, which the application may observe.</summary>
    public bool HasMovedGrain { get; private set; }

    public bool HasTimedOut { get; private set; }

    private StreamId GrainStream => StreamId.Create(ListenerGrain.Namespace, key);

    private StreamId ClientStream => StreamId.Create("clients", key);

    public async Task<List<string>> RunAsync(IReadOnlyList<Step> steps)
    {
        var subscription = await StreamOf(callers[^1], ClientStream).SubscribeAsync((mark, _) =>
        {
            clientEvents.Enqueue(mark);
            return Task.CompletedTask;
        });

        await callers[0].GetGrain<IPurseGrain>(key).AddAsync(1, store: true);
        var trace = new List<string>();
        foreach (var (index, step) in steps.Index())
        {
            trace.Add($"{index} {step}: {await ObserveAsync(step, $"{step.Operation}-{index}")}");
            if (HasTimedOut)
            {
                break;
            }
        }

        await subscription.UnsubscribeAsync();
        return trace;
    }

    private static IAsyncStream<string> StreamOf(IClusterClient caller, StreamId stream) =>
        caller.GetStreamProvider(ProgramGrain.StreamProvider).GetStream<string>(stream);

    // The step still records what it sees, because the difference between the traces says more than a timeout.
    private async Task WaitAsync(Func<Task<bool>> condition)
    {
        var watch = Stopwatch.StartNew();
        while (!HasTimedOut && !await condition())
        {
            await Task.Delay(Pause);
            HasTimedOut = watch.Elapsed > Patience;
        }
    }

    private IProgramGrain GrainOf(IGrainFactory caller, int index) => (index % GrainProgram.Grains) switch
    {
        0 => caller.GetGrain<ILedgerGrain>(key),
        Listener => caller.GetGrain<IListenerGrain>(key),
        _ => caller.GetGrain<IRoomGrain>(key),
    };

    private async Task<string> ObserveAsync(Step step, string mark)
    {
        try
        {
            return await DoAsync(step, mark);
        }
        catch (OperationCanceledException)
        {
            return "canceled";
        }
        catch (Exception exception) when (exception is ProgramException or UnauthorizedAccessException or TimeoutException)
        {
            HasTimedOut |= exception is TimeoutException;
            return $"{exception.GetType().Name}: {exception.Message}";
        }
    }

    private async Task<string> DoAsync(Step step, string mark)
    {
        var caller = callers[step.Caller];
        var grain = GrainOf(caller, step.Grain);
        var other = GrainOf(caller, step.Grain + 1);
        var room = caller.GetGrain<IRoomGrain>(key);
        switch (step.Operation)
        {
            case Operation.Add or Operation.AddWithoutStoring:
                return $"{await grain.AddAsync(step.Number, store: step.Operation == Operation.Add)}";
            case Operation.AddThroughGrain:
                return $"{await grain.AddToAsync(other, step.Number)}";
            case Operation.Read:
                return $"{await grain.GetSumAsync()}";
            case Operation.DescribeContext or Operation.DescribeContextAsGuest:
                RequestContext.Set(ProgramFilter.RoleKey, step.Operation == Operation.DescribeContext ? mark : ProgramFilter.Guest);
                return await grain.DescribeContextAsync(other);
            case Operation.Enumerate:
                return string.Join(' ', await grain.CountAsync(step.Number, CancellationToken.None).Take(50).ToArrayAsync());
            case Operation.Remember:
                return $"{await room.RememberAsync(step.Number)}";
            case Operation.Announce:
                return string.Join(", ", await room.AnnounceAsync(mark));
            case Operation.Burst or Operation.BurstWithoutStoring:
                var store = step.Operation == Operation.Burst;
                var sums = await Task.WhenAll(BurstAsync(grain, store), BurstAsync(caller.GetGrain<IPurseGrain>(key), store));
                return string.Join(" and ", sums);
            case Operation.Settle:
                return await SettleAsync(caller);
            default:
                await ActAsync(step, mark);
                return "done";
        }
    }

    private async Task ActAsync(Step step, string mark)
    {
        var caller = callers[step.Caller];
        var grain = GrainOf(caller, step.Grain);
        using var cancellation = new CancellationTokenSource();
        switch (step.Operation)
        {
            case Operation.Fail:
                await grain.FailAsync(mark);
                break;
            case Operation.StartShortTimer:
                await grain.StartTimerAsync(Expect(step.Grain, mark), Pause);
                break;
            case Operation.StartLongTimer:
                await grain.StartTimerAsync(Expect(step.Grain, mark), 1.5 * BurstCalls * Pause);
                break;
            case Operation.RemindSoon:
                await grain.RemindAsync(Expect(step.Grain, mark), TimeSpan.FromSeconds(1), reminderPeriod);
                break;
            case Operation.RemindTomorrow:
                await grain.RemindAsync(mark, TimeSpan.FromDays(1), reminderPeriod);
                break;
            case Operation.Cancel:
                var waiting = grain.WaitForCancellationAsync(Expect(step.Grain, mark), cancellation.Token);
                await WaitAsync(async () => (await grain.GetMarksAsync()).Contains($"{mark} began"));
                await cancellation.CancelAsync();
                await waiting;
                break;
            case Operation.CancelBeforeCalling:
                await cancellation.CancelAsync();
                await grain.WaitForCancellationAsync(mark, cancellation.Token);
                break;
            case Operation.CallOneWay:
                await grain.MarkLaterAsync(Expect(step.Grain, mark), cancellation.Token);
                await cancellation.CancelAsync();
                break;
            case Operation.Publish:
                await StreamOf(caller, GrainStream).OnNextAsync(Expect(Listener, $"{EventMark} {mark}"));
                break;
            case Operation.PublishThroughGrain:
                await grain.PublishAsync(GrainStream, Expect(Listener, $"{EventMark} {mark}"));
                break;
            case Operation.PublishToClient:
                expectedClientEvents++;
                await grain.PublishAsync(ClientStream, mark);
                break;
            case Operation.Join:
                observers.Add(new(mark));
                await caller.GetGrain<IRoomGrain>(key).JoinAsync(caller.CreateObjectReference<IRoomObserver>(observers[^1]));
                break;
            case Operation.Deactivate:
                await SettleAsync(caller);
                await grain.StoreAndDeactivateAsync();
                break;
            default:
                throw new UnreachableException($"{step.Operation}");
        }
    }

    private string Expect(int grain, string mark)
    {
        expectedMarks.Add((grain, mark));
        return mark;
    }

    private async Task<int> BurstAsync(ISumGrain grain, bool store)
    {
        var before = await grain.GetClusterAsync();
        for (var i = 0; i < BurstCalls; i++)
        {
            await grain.AddAsync(1, store);
            await Task.Delay(Pause);
        }

        if (await grain.GetClusterAsync() != before)
        {
            HasMovedGrain = true;
        }

        return await grain.GetSumAsync();
    }

    /// <summary>Waits for all work in the background, and describes the grains. Only the events of a stream have an order.</summary>
    private async Task<string> SettleAsync(IClusterClient caller)
    {
        await WaitAsync(() => Task.FromResult(clientEvents.Count >= expectedClientEvents));
        var description = $"the client has {string.Join(", ", clientEvents)}";
        for (var index = 0; index < GrainProgram.Grains; index++)
        {
            var grain = GrainOf(caller, index);
            var expected = expectedMarks.Where(one => one.Grain == index).Select(static one => one.Mark).ToHashSet();
            await WaitAsync(async () => expected.IsSubsetOf(await grain.GetMarksAsync()));
            var marks = (await grain.GetMarksAsync()).ToLookup(static mark => mark.StartsWith(EventMark, StringComparison.Ordinal));
            var reminders = await grain.ListRemindersAsync();
            description += $"; grain {index} has the sum {await grain.GetSumAsync()}, the events {string.Join(", ", marks[true])}, "
                + $"the marks {string.Join(", ", marks[false].Order())}, the reminders {string.Join(", ", reminders)}";
        }

        return description;
    }

    private sealed class Observer(string name) : IRoomObserver
    {
        private int heard;

        public Task<string> HearAsync(string text) => Task.FromResult($"{name} heard {text} as number {++heard}");
    }
}
