using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using MultiDc.Backup;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.SecondClusters;

/// <summary>Clusters of one application that has a stored class, over MultiDc in memory.</summary>
[Trait("Tier", "cluster")]
public sealed class SecondClusterTests : ProviderTests
{
    private const string Records = "shop/running/";

    [Fact]
    public async Task A_second_cluster_starts_only_after_the_first_has_stopped()
    {
        await using var east = await StartAsync("east");
        await east.Grain("ada").SetAsync("tea");
        Assert.Matches(@"of cluster 'east'.*probe.*UseMultiDcGlobalGrains.*\[ClusterGrain\]", await RefusalOf(StartAsync("west")));

        await using var east2 = await StartAsync("east");
        Assert.False(east2.Log.Has(6391));
        await east2.StopAsync();
        await east.StopAsync();
        Assert.Equal(0, await Keyspace.CountAsync(Records));

        await using var west = await StartAsync("west");
        Assert.Equal("tea", await west.Grain("ada").GetAsync());
    }

    [Fact]
    public async Task A_storage_that_the_application_has_wrapped_counts_too()
    {
        await using var east = await StartAsync("east", Wrap);

        Assert.Matches("of cluster 'east'.*probe", await RefusalOf(StartAsync("west", Wrap)));

        static void Wrap(ISiloBuilder silo)
        {
            var create = silo.Services.Last(static one => one.ServiceType == typeof(IGrainStorage) && "Default".Equals(one.ServiceKey))
                .KeyedImplementationFactory!;
            silo.Services.AddKeyedSingleton<IGrainStorage>("Default", (services, key) => new Wrapper((IGrainStorage)create(services, key)));
        }
    }

    [Fact]
    public async Task Of_two_clusters_that_start_together_with_one_id_exactly_one_runs()
    {
        // Each silo looks for the other between its first and its second write. Both see the other as a candidate.
        TaskCompletionSource stored = new(), looked = new();
        var writes = 0;
        var faults = new ClientFaults
        {
            OnWrite = (_, _) => WriteFault.Custom(async send =>
            {
                var number = Interlocked.Increment(ref writes);
                if (number == 4)
                {
                    looked.SetResult();
                }

                await (number > 2 ? looked.Task : Task.CompletedTask);
                var result = await send();
                if (number == 2)
                {
                    stored.SetResult();
                }

                await stored.Task;
                return result;
            }),
        };
        Task<AppHost>[] starts = [StartAloneAsync(), StartAloneAsync()];
        await Record.ExceptionAsync(() => Task.WhenAll(starts));

        await using var running = await Assert.Single(starts, static one => one.IsCompletedSuccessfully);
        Assert.Contains("another cluster with the same ClusterId", await RefusalOf(starts.Single(static one => one.IsFaulted)));

        Task<AppHost> StartAloneAsync() => Task.Run(() => StartAsync(static silo => silo.UseLocalhostClustering(), faults));
    }

    [Fact]
    public async Task A_cluster_that_has_lost_MultiDc_is_replaced_and_stops_when_it_is_back()
    {
        var faults = new ClientFaults();
        await using var east = await StartAsync("east", faults: faults);
        faults.IsUnavailable = true;
        await using var west = await StartAsync("west");
        await west.Grain("ada").SetAsync("tea");

        faults.IsUnavailable = false;
        await UntilAsync(() => IsStopping(east), east.Log.Warnings);
        Assert.Contains("of cluster 'west'", Assert.Single(east.Log.Of(6394)));
        Assert.False(IsStopping(west));
    }

    [Fact]
    public async Task A_second_cluster_that_has_started_without_MultiDc_activates_no_stored_grain()
    {
        await using var east = await StartAsync("east");
        var faults = new ClientFaults { IsUnavailable = true };
        await using var west = await StartAsync(static silo => silo.UseLocalhostClustering(), faults);

        faults.IsUnavailable = false;
        await Assert.ThrowsAsync<OrleansConfigurationException>(() => west.Grain("ada").GetAsync());
        await UntilAsync(() => IsStopping(west), west.Log.Warnings);
        Assert.Empty(west.Received.Activations);
    }

    [Theory]
    [InlineData(RejectionReason.QuotaExceeded)]
    [InlineData(RejectionReason.LimitReached)]
    [InlineData(RejectionReason.AccessDenied)]
    public async Task A_cluster_whose_record_is_refused_runs_until_it_finds_another(RejectionReason reason)
    {
        await using var east = await StartAsync("east", faults: new() { OnWrite = Refuse });
        await east.Grain("ada").SetAsync("tea");
        Assert.Single(east.Log.Of(6395));

        await using var west = await StartAsync("west");
        await UntilAsync(() => IsStopping(east), east.Log.Warnings);
        Assert.False(IsStopping(west));

        WriteFault? Refuse(string keyspace, WriteOperation write) => IsOfRecord(write) ? WriteFault.Reject(reason) : null;
    }

    [Fact]
    public async Task A_check_that_a_provider_has_canceled_is_repeated()
    {
        var faults = new ClientFaults();
        faults.OnWrite = (_, write) => !IsOfRecord(write) ? null : WriteFault.Custom(_ =>
        {
            faults.OnWrite = null;
            return Task.FromCanceled<WriteResult>(new(canceled: true));
        });

        await using var east = await StartAsync("east", faults: faults);

        await east.Grain("ada").SetAsync("tea");
        Assert.Equal(1, await Keyspace.CountAsync(Records));
    }

    [Theory]
    [InlineData(typeof(IPersistentStateFactory), true)]
    [InlineData(typeof(IGrainStorage), true)]
    [InlineData(typeof(IGrainFactory), false)]
    public void A_class_that_creates_its_states_at_run_time_is_stored(Type service, bool isStored)
    {
        var services = Silo(
            silo => silo.Deploy(ShopGrains.Define("Shop", "ledger", parameter: service)).AddMultiDcGrainStorageAsDefault(),
            "MultiDc:Application=shop");

        Assert.Equal(isStored, new StoredPlaces(services).Find().Any(static place => place.Types.Unmarked.Contains("ledger")));
    }

    [Fact]
    public async Task A_full_shard_takes_the_record_of_a_silo()
    {
        using var store = new InMemoryMultiDc();
        var keyspace = store.Client.Keyspace("default");
        await keyspace.PutAsync("data", "more than a byte");
        await store.Client.AlterKeyspaceAsync("default", new() { MaxShardBytes = 1 });
        var key = new Shared.ApplicationKeys("shop").RunningSilo(Guid.NewGuid());

        await keyspace.BatchAsync([Do.Put(key, "1:{}", RunningSilo.TimeToLive)]);

        var refusal = await Assert.ThrowsAnyAsync<MultiDcRejectedException>(() => keyspace.PutAsync(key, "1:{}"));
        Assert.Equal(RejectionReason.QuotaExceeded, refusal.Reason);
    }

    [Fact]
    public void A_class_with_reminders_is_reported_for_their_keyspace()
    {
        var services = Silo(
            static silo =>
            {
                GlobalGrains.World.KeepClasses(silo, typeof(GlobalGrains.TallyGrain));
                silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService(static options => options.Keyspace = "alarms");
            },
            "MultiDc:Application=shop");

        Assert.Equal(["tally"], new StoredPlaces(services).FindTypesByKeyspace(except: [])["alarms"]);
    }

    [Fact]
    public async Task Marked_classes_run_in_several_clusters()
    {
        await using var east = await StartAsync("east", Mark);
        await using var west = await StartAsync("west", Mark);
        await east.Grain("ada").SetAsync("tea");
        Assert.Equal("tea", await west.Grain("ada").GetAsync());

        static void Mark(ISiloBuilder silo) =>
            silo.Configure<MultiDcGlobalGrainOptions>(static options => options.ClusterGrains.Add(typeof(ProbeGrain)));
    }

    [Fact]
    public async Task Global_grains_run_beside_a_cluster_without_them_only_during_a_rollout()
    {
        var orders = new ApplicationOrders(Keyspace, "shop");
        await using var east = await StartAsync("east");
        Assert.Contains("of cluster 'east'", await RefusalOf(StartAsync("west", MakeGlobal)));

        await orders.TurnOffAsync([], default);
        await using var west = await StartAsync("west", MakeGlobal);
        await using var north = await StartAsync("north");
        await north.StopAsync();
        await UntilAsync(async () => (await orders.ReadAsync(default)).Statuses.Count == 1, west.Log.Warnings);
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => orders.TurnOnAsync(["west"], default));
        Assert.Contains("of cluster 'east' has no lease", refusal.Message);

        await east.StopAsync();
        await orders.TurnOnAsync(["west"], default);
        Assert.Contains("of cluster 'west'", await RefusalOf(StartAsync("east")));
    }

    [Fact]
    public async Task Global_grains_that_have_started_without_MultiDc_use_no_lease_beside_a_cluster_without_them()
    {
        await using var east = await StartAsync("east");
        var faults = new ClientFaults { IsUnavailable = true };
        await using var west = await StartAsync(static silo => MakeGlobal(silo.UseLocalhostClustering()), faults);

        faults.IsUnavailable = false;
        await UntilAsync(() => IsStopping(west), west.Log.Warnings);
        Assert.False(west.Services.GetRequiredService<LocalSilo>().State.HasHadLease);
    }

    [Fact]
    public async Task A_restore_neither_counts_nor_brings_back_the_records()
    {
        using var folder = new TemporaryFolder();
        var backups = new BackupRepository(folder.Path);
        await Keyspace.PutAsync("shop/state/{probe/ada}/basket", "1:{}");
        await Keyspace.PutAsync($"{Records}{{shop}}/{Guid.NewGuid():N}", "1:{}");
        await backups.CreateAsync(Store.Client);
        await Task.WhenAll((await KeysAsync()).Select(key => Keyspace.DeleteAsync(key)));
        string[] running = [.. Enumerable.Range(0, 3).Select(static number => $"{Records}{{shop}}/{number:D32}")];
        await Task.WhenAll(running.Select(key => Keyspace.PutAsync(key, "1:{}")));

        await backups.RestoreAsync(Store.Client, new() { Keyspaces = ["default"] });

        Assert.Equal(running.Append("shop/state/{probe/ada}/basket"), await KeysAsync());
    }

    private static void MakeGlobal(ISiloBuilder silo) =>
        silo.UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromMinutes(5));

    private static bool IsOfRecord(WriteOperation write) => write.Key.Span.StartsWith("shop/running/"u8);

    private static bool IsStopping(AppHost silo) =>
        silo.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested;

    private static async Task<string> RefusalOf(Task<AppHost> start) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => start)).Message;

    private Task<AppHost> StartAsync(string cluster, Action<ISiloBuilder>? configure = null, ClientFaults? faults = null) => StartAsync(
        silo =>
        {
            silo.UseMultiDcClustering().Configure<ClusterOptions>(options => options.ClusterId = cluster);
            configure?.Invoke(silo);
        },
        faults ?? new());

    private Task<AppHost> StartAsync(Action<ISiloBuilder> configure, ClientFaults faults) => AppHost.StartAsync(builder =>
    {
        builder.Configuration.AddCommandLine(["MultiDc:Application=shop"]);
        builder.Services.AddSingleton(Store.CreateClient(faults));
        builder.UseOrleans(silo =>
        {
            World.KeepClasses(silo, typeof(ProbeGrain));
            configure(silo.AddMultiDcGrainStorageAsDefault());
        });
    });

    private sealed class Wrapper(IGrainStorage inner) : IGrainStorage, ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => ((ILifecycleParticipant<ISiloLifecycle>)inner).Participate(lifecycle);

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            inner.ReadStateAsync(stateName, grainId, grainState);

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            inner.WriteStateAsync(stateName, grainId, grainState);

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            inner.ClearStateAsync(stateName, grainId, grainState);
    }
}
