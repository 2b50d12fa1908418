using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Tests.Silos;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.Configuration;
using Orleans.Persistence;
using Orleans.Streams;
using StackExchange.Redis;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Moving;

[Trait("Tier", "cluster")]
public sealed class RedisMoveTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    // The grains of the first are called during the move.
    private static readonly string[] Customers = ["ada", "quiet/bob"];

    private readonly MemoryDisk disk = NewDisk();
    private readonly int port = AppHost.FreePort();

    private ConfigurationOptions Redis => ConfigurationOptions.Parse($"127.0.0.1:{port},connectTimeout=60000,syncTimeout=60000");

    [Fact]
    public async Task An_application_moves_from_Redis_by_the_page_and_loses_nothing()
    {
        Assert.True(TestProcess.IsOnPath("redis-server"), "This test needs redis-server on the PATH.");
        using var folder = new TemporaryFolder();
        await using (var server =
            new TestProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.Path).Start())
        {
            await server.WaitForLineAsync("Ready to accept connections");
            await RunOnRedisAsync();
            await MoveAsync();
        }

        await using var moved = await StartAsync(static silo =>
        {
            MovePage.UseOnlyMultiDc(silo.UseMultiDc());
            MovePage.KeepNames(silo);
        });
        await UseAsync(moved, Customers[0], times: 3);
        await UseAsync(moved, Customers[1], times: 2);
        await moved.Services.GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>("news").OnNextAsync("hello");
        await UntilAsync(() => moved.Received.Events.Count >= 2 && !moved.Received.Ticks.IsEmpty, moved.Log.Warnings);

        // MultiDc's clients still find the development silo, although it has kept Orleans' names.
        await using var client = await MultiDcConnection.ConnectAsync($"Gateways=127.0.0.1:{moved.GatewayPort};Timeout=60");
        Assert.Equal("1:", await client.Keyspace("default").GetStringAsync("default/copied/{probe/ada}/reminders/remind"));
    }

    private async Task RunOnRedisAsync()
    {
        await using var app = await StartAsync(silo => MovePage.UseRedis(silo, Redis.ToString(includePassword: true)));
        foreach (var customer in Customers)
        {
            await UseAsync(app, customer, times: 1);
            await app.Grain($"reader of {customer}").SubscribeAsync();
            await app.Grain(customer).RemindAsync(TimeSpan.FromMilliseconds(300));
        }

        var check = await MovePage.CheckAsync(app.Services);
        Assert.Equal(new(13, 0, 0), check.States);
        Assert.Empty(check.Failures);
        await app.StopAsync();
    }

    private async Task MoveAsync()
    {
        void Move(ISiloBuilder silo) => MovePage.AddProviders(silo.UseMultiDc(), Storage, Table);
        Assert.Contains("RedisGrainStorage", (await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync(Move))).Message);

        // Under a wrong id, a transaction that only reads stores an empty record.
        await using (var wrong = await StartAsync(
            silo => Move(silo.Configure<ClusterOptions>(static ids => (ids.ServiceId, ids.ClusterId) = ("wrong", "default")))))
        {
            foreach (var customer in Customers)
            {
                Assert.Equal(1000, await wrong.Grains.GetGrain<ISavingsGrain>(customer).GetAsync());
            }

            Assert.Contains("ServiceId, which is 'wrong'", Assert.Single((await MovePage.CopyAsync(wrong.Services)).Failures));
            await wrong.StopAsync();
        }

        await using (var forgetful = await StartAsync(silo => MovePage.KeepNames(silo.UseMultiDc().AddRedisGrainStorage("former", Storage)
            .AddMultiDcGrainStorageAsDefault(static o => o.CopyFrom = "former").AddMultiDcGrainStorage("PubSubStore").WaitForMultiDc())))
        {
            Assert.Contains("'PubSubStore': It has no CopyFrom", Assert.Single((await MovePage.CheckAsync(forgetful.Services)).Failures));
            await forgetful.StopAsync();
        }

        await using var app = await StartAsync(silo =>
        {
            MovePage.KeepNames(silo);
            Move(silo);
        });
        await UseAsync(app, Customers[0], times: 2);
        Assert.Equal(
            "8 states copied, 5 copied before, 0 cleared, 2 reminders, 10 equal, 5 changed since, 0 failed",
            $"{await MovePage.CopyAsync(app.Services)}");
        Assert.False(app.Log.Has(6343));

        // A reminder that was ended does not come back at the next start.
        await app.Grain(Customers[0]).ForgetAsync();
        Assert.Equal(0, await app.Services.CopyRemindersToMultiDcAsync());
        await app.StopAsync();
    }

    // Changes each kind of state, which must then show all changes so far.
    private static async Task UseAsync(AppHost app, string customer, int times)
    {
        var text = new string('x', times);
        Assert.Equal(times, await app.Grains.GetGrain<ICartGrain>(customer).AddAsync("tea"));
        Assert.Equal(text, await app.Grains.GetGrain<IPlainDiaryGrain>(customer).AppendAsync("x"));
        Assert.Equal(text, await app.Grains.GetGrain<IEventDiaryGrain>(customer).AppendAsync("x"));
        Assert.Equal(text, await app.Grains.GetGrain<IViewDiaryGrain>(customer).AppendAsync("x"));
        Assert.Equal(1000 + (300 * times), await app.Grains.GetGrain<ISavingsGrain>(customer).AddAsync(300));
    }

    private void Storage(RedisStorageOptions options) => options.ConfigurationOptions = Redis;

    private void Table(RedisReminderTableOptions options) => options.ConfigurationOptions = Redis;

    private Task<AppHost> StartAsync(Action<ISiloBuilder> providers) => AppHost.StartAsync(builder =>
    {
        builder.Services.AddSingleton<IReplicaStore>(_ => new MemoryReplicaStore(disk));
        builder.UseOrleans(silo => providers(silo
            .UseLocalhostClustering().UseTransactions().AddMemoryStreams("events")
            .AddStateStorageBasedLogConsistencyProviderAsDefault().AddLogStorageBasedLogConsistencyProvider()
            .Configure<MultiDcReminderTableOptions>(static options => options.TakeoverDelay = TimeSpan.FromMilliseconds(100))
            .Configure<TransactionalStateOptions>(static options => options.LockTimeout = options.LockAcquireTimeout = Patience)));
    });
}
