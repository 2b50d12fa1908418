using MultiDc.OrleansProviders;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Clusters;

public interface IListener : IGrainWithStringKey
{
    Task SubscribeAsync(IAsyncStream<string> stream);

    Task DeactivateAsync();

    /// <summary>An absent listener keeps its subscription, but attaches no handler.</summary>
    Task SetAbsentAsync(bool isAbsent);
}

public interface IGlobalListener : IListener;

public interface IClusterListener : IListener;

public interface IForwarder : IGrainWithStringKey
{
    Task ForwardAsync(string item);

    Task<int> CountAsync();
}

[GenerateSerializer]
public sealed class ListenerState
{
    [Id(0)]
    public IAsyncStream<string>? Stream { get; set; }

    [Id(1)]
    public StreamSubscriptionHandle<string>? Handle { get; set; }

    [Id(2)]
    public bool IsAbsent { get; set; }
}

[GenerateSerializer]
public sealed class ForwarderState
{
    [Id(0)]
    public StreamSequenceToken? Last { get; set; }

    [Id(1)]
    public int Count { get; set; }
}

/// <summary>Subscribes explicitly, stores its handle, and notes each item with its cluster. It fails on "poison" until cured.</summary>
public abstract class Listener(Journal journal, ILocalSiloDetails silo) : Grain<ListenerState>, IListener, IAsyncObserver<string>
{
    private string Key => State.Stream!.StreamId.GetKeyAsString();

    public static string FailuresOf(string key) => $"{key}/failures";

    public static Task CureAsync(Journal journal, string key) => journal.AddAsync($"{key}/cured", true);

    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        State is { IsAbsent: false, Handle: { } handle } ? handle.ResumeAsync(this) : Task.CompletedTask;

    public async Task SetAbsentAsync(bool isAbsent)
    {
        State.IsAbsent = isAbsent;
        await WriteStateAsync();
        await OnActivateAsync(CancellationToken.None);
        if (isAbsent)
        {
            DeactivateOnIdle();
        }
    }

    public async Task SubscribeAsync(IAsyncStream<string> stream)
    {
        State.Stream = stream;
        State.Handle = await stream.SubscribeAsync(this);
        await WriteStateAsync();
    }

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public async Task OnNextAsync(string item, StreamSequenceToken? token = null)
    {
        if (item == "poison" && journal[$"{Key}/cured"] is [])
        {
            await journal.AddAsync(FailuresOf(Key), item);
            throw new InvalidOperationException("It is poison.");
        }

        await journal.AddAsync(Key, $"{item} in {silo.ClusterId}");
    }

    public Task OnErrorAsync(Exception ex) => journal.AddAsync(Key, ex.GetType().Name);
}

[GlobalGrain]
public sealed class GlobalListener(Journal journal, ILocalSiloDetails silo) : Listener(journal, silo), IGlobalListener;

public sealed class ClusterListener(Journal journal, ILocalSiloDetails silo) : Listener(journal, silo), IClusterListener;

/// <summary>Counts each item of the stream "in" exactly once, and passes it on to "out" through its outbox.</summary>
[GlobalGrain, ImplicitStreamSubscription("in")]
public sealed class Forwarder : Grain<ForwarderState>, IForwarder, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync(OnNextAsync);

    public Task ForwardAsync(string item)
    {
        this.GetStreamProvider("events").GetStream<string>("out", this.GetPrimaryKeyString()).PublishWithNextWrite(item);
        State.Count++;
        return WriteStateAsync();
    }

    public Task<int> CountAsync() => Task.FromResult(State.Count);

    private async Task OnNextAsync(string item, StreamSequenceToken? token)
    {
        if (token!.CompareTo(State.Last) > 0)
        {
            State.Last = token;
            await ForwardAsync(item);
        }
    }
}
