using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Orleans.Streams;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Silos;

/// <summary>Each silo here is a cluster of its own. They share one MultiDc in memory.</summary>
[Trait("Tier", "cluster")]
public sealed class ConnectedSiloTests : ProviderTests
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(300);

    [Fact]
    public async Task Of_two_activations_in_two_clusters_only_one_writes_and_the_other_starts_anew()
    {
        await using var berlin = await StartAsync(new());
        await using var paris = await StartAsync(new());
        var key = $"{{a/b}}{new string('x', 5000)}";
        await berlin.Grain(key).SetAsync("tea");
        await paris.Grain(key).SetAsync("coffee");

        await Assert.ThrowsAsync<InconsistentStateException>(() => berlin.Grain(key).SetAsync("milk"));
        Assert.Equal("coffee", await berlin.Grain(key).GetAsync());

        // A refusal keeps the activation, so that nothing goes in circles.
        var tooLarge = await Assert.ThrowsAsync<MultiDcRejectedException>(() => berlin.Grain(key).SetAsync(new('x', 1 << 24)));
        Assert.Contains("Split it", tooLarge.Message);
        await berlin.Grain(key).SetAsync("milk");
        Assert.Equal(2, berlin.Received.Activations.Count);
    }

    [Fact]
    public async Task Reminders_go_on_after_the_loss_of_their_cluster_and_no_due_time_fires_twice()
    {
        ClientFaults[] faults = [new(), new(), new()];
        await using var berlin = await StartAsync(faults[0]);
        await using var paris = await StartAsync(faults[1]);
        await using var rome = await StartAsync(faults[2]);
        AppHost[] all = [berlin, paris, rome];
        var reads = new int[3];
        foreach (var (index, one) in faults.Index())
        {
            one.OnRead = (_, key) =>
            {
                Interlocked.Add(ref reads[index], key.Span.StartsWith("default/ticks/"u8) ? 1 : 0);
                return null;
            };
        }

        await berlin.Grain("ada").RemindAsync(Period);
        var registered = (await Keyspace.ScanAsync("default/ticks/").SingleAsync()).ValueText();
        Assert.DoesNotContain("\"silo\":null", registered);
        await UntilAsync(() => reads.Min() >= 6 && all.Any(static app => !app.Received.Ticks.IsEmpty), berlin.Log.Warnings);

        // Usually that is Berlin. On a machine that stands still, another may have taken over.
        var lost = all.Index().MaxBy(static app => app.Item.Received.Ticks.DefaultIfEmpty(-1).Max());
        faults[lost.Index].IsUnavailable = true;
        var others = all.Except([lost.Item]).ToArray();
        var before = others.Sum(static app => app.Received.Ticks.Count);
        await UntilAsync(() => others.Sum(static app => app.Received.Ticks.Count) >= before + 5, others[0].Log.Warnings);
        Assert.Distinct(all.SelectMany(static app => app.Received.Ticks));

        await others[1].Grain("ada").ForgetAsync();
        var keys = await KeysAsync();
        Assert.Equal(
            ["default/keytypes", "default/ticks"], keys.Where(static key => !key.StartsWith("default/running/", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_silo_records_the_key_types_of_its_classes_beside_those_of_other_silos()
    {
        await Keyspace.PutAsync("default/keytypes", """1:{"retired":"integer"}""");

        await using var berlin = await StartAsync(new());

        var recorded = await GrainKeyTypes.ReadAsync(Keyspace, "default", default);
        Assert.Equal(GrainKeyType.Integer, recorded.TypeOf(GrainType.Create("retired")));
        Assert.Equal(GrainKeyType.String, recorded.TypeOf(berlin.Grain("ada").GetGrainId().Type));
    }

    [Fact]
    public async Task A_silo_starts_while_MultiDc_is_away_and_its_grains_work_when_it_is_there()
    {
        var faults = new ClientFaults { IsUnavailable = true };
        await using var app = await StartAsync(faults);
        var away = await Assert.ThrowsAnyAsync<OrleansException>(() => app.Grain("ada").GetAsync());
        Assert.Contains("multidc status", away.ToString());

        faults.IsUnavailable = false;
        await app.Grain("bob").SetAsync("tea");
        await UntilAsync(async () => await Record.ExceptionAsync(() => app.Grain("bob").RemindAsync(Period)) is null, app.Log.Warnings);
        await UntilAsync(() => !app.Received.Ticks.IsEmpty, app.Log.Warnings);
    }

    [Fact]
    public async Task A_subscription_and_a_reminder_outlive_all_silos()
    {
        await using (var first = await StartAsync(new(), Page.AddStreams))
        {
            await first.Grain("reader").SubscribeAsync();
            await first.Grain("ada").RemindAsync(Period);
        }

        // A single cluster needs no claims.
        var faults = new ClientFaults
        {
            OnRead = static (_, key) => key.Span.StartsWith("default/ticks/"u8) ? RejectionReason.AccessDenied : null,
        };
        await using var second = await StartAsync(
            faults, static silo => Page.AddStreams(silo.Configure<MultiDcReminderTableOptions>(static o => o.ClaimTicks = false)));
        await second.Services.GetRequiredKeyedService<IStreamProvider>("events").GetStream<string>("news").OnNextAsync("hello");
        await UntilAsync(() => second.Received.Events.Contains("hello") && !second.Received.Ticks.IsEmpty, second.Log.Warnings);
    }

    [Fact]
    public async Task An_entry_of_the_directory_from_a_former_membership_table_is_replaced()
    {
        await using var app = await StartAsync(new(), static silo => silo.UseMultiDcGrainDirectoryAsDefault());
        var id = app.Grain("ada").GetGrainId();
        var directory = app.Services.GetRequiredKeyedService<Orleans.GrainDirectory.IGrainDirectory>("default");
        var gone = SiloAddress.New(app.Address.Endpoint.Address, 25995, 1);
        await directory.Register(
            new() { GrainId = id, SiloAddress = gone, ActivationId = ActivationId.NewId(), MembershipVersion = new(99) });
        Assert.Null(await directory.Lookup(id));
        Assert.Null(OrleansProviders.OrleansInternals.OrleansRuntime.FindDirectorySilo(app.Services, id));
        Assert.Equal(app.Address, await app.Grain("ada").GetSiloAsync());
    }

    [Fact]
    public async Task State_moves_from_another_provider_as_the_page_says()
    {
        await using var app = await StartAsync(
            new(), static silo => silo.AddMemoryGrainStorage("former").AddMultiDcGrainStorageAsDefault(static o => o.CopyFrom = "former"));
        foreach (var customer in new[] { "ada", "bob" })
        {
            var id = app.Grains.GetGrain<ICartGrain>(customer).GetGrainId();
            await app.Services.Storage("former").WriteStateAsync("cart", id, new GrainState<List<string>>(["tea"]));
        }

        Assert.Equal(2, await app.Grains.GetGrain<ICartGrain>("ada").AddAsync("milk"));
        var result = await Page.CopyTheRestAsync(app.Services, app.Grains, ["ada", "bob", "eve"]);
        Assert.Equal(new(Copied: 1, Skipped: 1, NotInSource: 1), result);
        Assert.Contains("tea", await Keyspace.GetStringAsync("default/state/{cart/bob}/cart"));
    }

    private Task<AppHost> StartAsync(ClientFaults faults, Action<ISiloBuilder>? configure = null) => AppHost.StartAsync(builder =>
    {
        builder.Services.AddSingleton(Store.CreateClient(faults));
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService().WithClusterGrains();
            configure?.Invoke(silo);
        });
    });
}
