using MultiDc.Backup;
using MultiDc.OrleansProviders;
using Orleans.Configuration;

namespace MultiDc.OrleansStreams.Tests.Clusters;

public interface IRestoredListener : IGrainWithStringKey
{
    Task SubscribeAsync();

    Task<string> ReadAsync();
}

/// <summary>Appends each item to its state, and notes the result. It fails while its journal is empty.</summary>
[GlobalGrain]
public sealed class RestoredListener([PersistentState("items")] IPersistentState<List<string>> items, Journal journal)
    : Grain, IRestoredListener
{
    private string Key => this.GetPrimaryKeyString();

    private IAsyncStream<string> Stream => this.GetStreamProvider("events").GetStream<string>(StreamId.Create("restored", Key));

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var handle in await Stream.GetAllSubscriptionHandles())
        {
            await handle.ResumeAsync((item, _) => AppendAsync(item));
        }
    }

    public Task SubscribeAsync() => Stream.SubscribeAsync((item, _) => AppendAsync(item));

    public Task<string> ReadAsync() => Task.FromResult(string.Concat(items.State));

    private async Task AppendAsync(string item)
    {
        if (journal[Key] is [])
        {
            throw new InvalidOperationException("not yet");
        }

        items.State.Add(item);
        await items.WriteStateAsync();
        await journal.AddAsync(Key, string.Concat(items.State));
    }
}

[Trait("Tier", "cluster")]
public sealed class RestoreTests(RestoreTests.OnlyGlobalGrains world) : IClassFixture<RestoreTests.OnlyGlobalGrains>
{
    [Fact]
    public async Task Running_streams_and_their_consumers_continue_from_the_backup()
    {
        using var folder = new TemporaryFolder();
        var (backups, key) = (new BackupRepository(folder.Path), World.NewKey("us"));
        var stream = world.Stream<string>("eu", "restored", key);
        await world.Grain<IRestoredListener>("eu", key).SubscribeAsync();
        await stream.OnNextAsync("a");
        await backups.CreateAsync(world.Store.Client);
        await world.Journal.AddAsync(key, "open");
        await stream.OnNextAsync("b");
        await world.ExpectAsync(key, "open", "a", "ab");

        await backups.RestoreAsync(world.Store.Client, new() { Overwrite = true });

        // The event that was under way arrives again, although nobody calls its stream.
        await world.ExpectAsync(key, "open", "a", "ab", "a");
        await stream.OnNextAsync("c");
        await world.ExpectAsync(key, "open", "a", "ab", "a", "ac");
        Assert.Equal("ac", await world.Grain<IRestoredListener>("eu", key).ReadAsync());
    }

    public sealed class OnlyGlobalGrains : World
    {
        public override void ConfigureSilo(ISiloBuilder silo)
        {
            base.ConfigureSilo(silo);
            silo.Services.Configure<MultiDcStreamOptions>("events", static options => options.ScanPeriod = TimeSpan.FromHours(1))
                .PostConfigure<GrainTypeOptions>(static options => options.Classes.RemoveWhere(
                    static type => type.Assembly == typeof(World).Assembly && type != typeof(RestoredListener)));
        }
    }
}
