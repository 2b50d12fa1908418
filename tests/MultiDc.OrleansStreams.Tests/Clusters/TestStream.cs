using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>A new stream for one test, with access to what it has stored.</summary>
internal sealed class TestStream(World world, string provider = "events")
{
    public static StreamKeys Keys { get; } = new(new("app"));

    public string Space { get; init; } = "plain";

    public string Key { get; init; } = $"{Guid.NewGuid():N}";

    public StreamName Name => StreamName.Of(provider, StreamId.Create(Space, Key));

    public string Tag => StreamKeys.TagOf(Name);

    public IAsyncStream<string> In(string host) => world.Stream<string>(host, Space, Key, provider);

    public DurableStreamProvider ProviderIn(string host) => world[host].GetRequiredKeyedService<DurableStreamProvider>(provider);

    /// <summary>Subscribes outside any grain. Returns the key under which the journal gets the items and the errors' types.</summary>
    public async Task<string> ListenAsync(string host, StreamSequenceToken? from = null)
    {
        var inbox = World.NewKey();
        await In(host).SubscribeAsync(
            (item, _) => world.Journal.AddAsync(inbox, item), error => world.Journal.AddAsync(inbox, error.GetType().Name), from!);
        return inbox;
    }

    /// <summary>Subscribes a cluster grain, which writes to the journal under <see cref="Key"/>.</summary>
    public async Task<IListener> AddListenerAsync(string host)
    {
        var listener = world.Grain<IClusterListener>(host, Key);
        await listener.SubscribeAsync(In(host));
        return listener;
    }

    public void OnNextCommit(WriteFault fault) => world.OnNextWrite(Keys.Head(Tag), fault);

    /// <summary>Makes a single attempt, whereas a producer would retry until its timeout.</summary>
    public Task<StreamReply> TryPublishAsync(string item) => ProviderIn("eu").Caller.Transport
        .SendAsync(Name, new StreamRequest.Publish(Guid.NewGuid(), 1, ProviderIn("eu").Codec.Encode([item])));

    public Task<StoredStream> LoadAsync() => new StreamStore(ProviderIn("eu").Keyspace, Name, claim: 0).LoadAsync();

    public Task UntilStoredAsync(Func<StoredStream, bool> isSo) => world.UntilAsync(async () => isSo(await LoadAsync()));

    public async Task<string?> FindClusterAsync() => (await world.Orders.LocateAsync(Name.Grain, default))?.Cluster;

    /// <summary>All keys with the stream's tag, including its claim.</summary>
    public ValueTask<KeyValueEntry[]> ListKeysAsync()
    {
        var tag = Tag;
        return world.Keyspace.ScanAsync(Keys.Claim(tag)).Concat(world.Keyspace.ScanAsync("app/streams/"))
            .Where(entry => StoredValue.KeyOf(entry).Contains(tag)).ToArrayAsync();
    }
}
