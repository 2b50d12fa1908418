using Orleans.Concurrency;
using Orleans.Streams.PubSub;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

public enum Pace
{
    Sequential,
    Parallel,
    Periodic,
}

/// <summary>A producer or consumer, in a grain or outside. It notes the items that it gets in the journal, under the given key.</summary>
public interface IParty
{
    Task PublishAsync(IAsyncStream<string> stream, string[] items, Pace pace = Pace.Sequential);

    Task<StreamSubscriptionHandle<string>> SubscribeAsync(
        IAsyncStream<string> stream, string key, StreamSequenceToken? token = null, string? filter = null);

    Task<StreamSubscriptionHandle<string>> ResumeAsync(
        StreamSubscriptionHandle<string> handle, string key, StreamSequenceToken? token = null);

    Task UnsubscribeAsync(StreamSubscriptionHandle<string> handle);

    Task<IList<StreamSubscriptionHandle<string>>> ListAsync(IAsyncStream<string> stream);
}

public interface IPartyGrain : IParty, IGrainWithStringKey
{
    Task InviteAndPublishAsync(IPartyGrain consumer, IAsyncStream<string> stream, string key, string item);

    Task<bool> HasManagerAsync(string provider);
}

public interface IPlainPartyGrain : IPartyGrain;

public interface IReentrantPartyGrain : IPartyGrain;

/// <summary>Notes each item, with the user of its request context, and each error.</summary>
public sealed class Recorder(Journal journal, string key) : IAsyncObserver<object>
{
    public const string UserKey = "user";

    public Task OnNextAsync(object item, StreamSequenceToken? token = null) =>
        journal.AddAsync(key, RequestContext.Get(UserKey) is { } user ? $"{item} by {user}" : item);

    public Task OnErrorAsync(Exception ex) => journal.AddAsync(key, ex);
}

public class HostParty(IServiceProvider services) : IParty
{
    protected static readonly TimeSpan Period = TimeSpan.FromMilliseconds(1);

    public async Task PublishAsync(IAsyncStream<string> stream, string[] items, Pace pace = Pace.Sequential)
    {
        var own = Open(stream);
        if (pace == Pace.Parallel)
        {
            await Task.WhenAll(items.Select(item => own.OnNextAsync(item)));
            return;
        }

        foreach (var item in items)
        {
            await (pace == Pace.Periodic ? OnTimerAsync(() => own.OnNextAsync(item)) : own.OnNextAsync(item));
        }
    }

    public Task<StreamSubscriptionHandle<string>> SubscribeAsync(
        IAsyncStream<string> stream, string key, StreamSequenceToken? token = null, string? filter = null) =>
        Open(stream).SubscribeAsync(RecorderOf(key), token, filter);

    public Task<StreamSubscriptionHandle<string>> ResumeAsync(
        StreamSubscriptionHandle<string> handle, string key, StreamSequenceToken? token = null) =>
        handle.ResumeAsync(RecorderOf(key), token);

    public Task UnsubscribeAsync(StreamSubscriptionHandle<string> handle) => handle.UnsubscribeAsync();

    public Task<IList<StreamSubscriptionHandle<string>>> ListAsync(IAsyncStream<string> stream) => Open(stream).GetAllSubscriptionHandles();

    protected virtual async Task OnTimerAsync(Func<Task> work)
    {
        await Task.Delay(Period);
        await work();
    }

    private Recorder RecorderOf(string key) => new(services.GetRequiredService<Journal>(), key);

    private IAsyncStream<string> Open(IAsyncStream<string> stream) =>
        services.GetRequiredKeyedService<IStreamProvider>(stream.ProviderName).GetStream<string>(stream.StreamId);
}

public abstract class PartyGrain(IGrainContext context) : HostParty(context.ActivationServices), IGrainBase, IPartyGrain
{
    public IGrainContext GrainContext => context;

    public async Task InviteAndPublishAsync(IPartyGrain consumer, IAsyncStream<string> stream, string key, string item)
    {
        await consumer.SubscribeAsync(stream, key);
        await stream.OnNextAsync(item);
    }

    public Task<bool> HasManagerAsync(string provider) =>
        Task.FromResult(this.GetStreamProvider(provider).TryGetStreamSubscriptionManager(out _));

    protected override async Task OnTimerAsync(Func<Task> work)
    {
        var started = new TaskCompletionSource<Task>();
        using var timer = this.RegisterGrainTimer(TickAsync, new(Period, Timeout.InfiniteTimeSpan) { Interleave = true });
        await started.Task.Unwrap();

        Task TickAsync()
        {
            started.SetResult(work());
            return started.Task.Unwrap();
        }
    }
}

public sealed class PlainPartyGrain(IGrainContext context) : PartyGrain(context), IPlainPartyGrain;

[Reentrant]
public sealed class ReentrantPartyGrain(IGrainContext context) : PartyGrain(context), IReentrantPartyGrain;
