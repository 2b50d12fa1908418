using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Testing.Links;
using Orleans.Storage;
using Xunit.Abstractions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.GrainStorage;

/// <summary>A write sends its change. The bytes are counted behind the client, for the request and two copies of the log entry.</summary>
[Trait("Tier", "quick")]
public sealed class TrafficTests(ITestOutputHelper output) : ProviderTests, IAsyncLifetime
{
    private const int LinesOf20Kilobytes = 75;

    private readonly TappedMultiDc tapped = new();
    private readonly Random random = new(1);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync()
    {
        tapped.Dispose();
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData(LinesOf20Kilobytes, false, 20_000, 0.05)]
    [InlineData(LinesOf20Kilobytes, true, 20_000, 0.1)]
    [InlineData(1_900, false, 500_000, 0.01)]
    [InlineData(1_900, true, 500_000, 0.1)]
    public async Task A_small_change_is_one_write_with_a_fraction_of_the_bytes(int lines, bool shiftsLines, int size, double share)
    {
        await CreateAsync(NewSilo().Storage(), Ada, lines);
        var storage = NewSilo().Storage();
        var state = await ReadAsync(storage, Ada);
        var stored = await tapped.Client.Keyspace("default").ScanAsync("").SingleAsync();
        Assert.InRange(stored.Value.Length, size * 0.9, size * 1.1);

        // The first write knows the state from the read, and the others from the write before.
        for (var round = 0; round < 5; round++)
        {
            if (shiftsLines)
            {
                state.State!.Lines.RemoveAt(0);
                state.State.Lines.Add(NewLine());
            }
            else
            {
                state.State!.Lines[random.Next(lines)].Quantity++;
            }

            await storage.WriteStateAsync("state", Ada, state);
            var sent = Assert.Single(tapped.TakeWrites());
            output.WriteLine($"{sent} bytes for a state of {stored.Value.Length}");
            Assert.InRange(sent, 1, share * stored.Value.Length);
        }

        Assert.Equal(state.State!.Lines, (await ReadAsync(NewSilo().Storage(), Ada)).State!.Lines);
    }

    [Fact]
    public async Task After_a_lost_write_the_next_one_is_still_computed_from_what_is_stored()
    {
        var losing = new LosingClient(tapped.Client);
        var storage = NewSilo(client: losing).Storage();
        var state = await CreateAsync(storage, Ada);
        state.State!.Lines.RemoveAt(0);
        losing.LosesWrites = true;
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("state", Ada, state));
        losing.LosesWrites = false;

        await storage.WriteStateAsync("state", Ada, state);

        Assert.InRange(Assert.Single(tapped.TakeWrites()), 1, 2_000);
    }

    [Fact]
    public async Task A_state_that_has_left_the_budget_is_sent_whole_and_then_remembered_again()
    {
        var services = NewSilo(maxKnownBytes: 30_000);
        var first = await CreateAsync(services.Storage(), Ada);
        await CreateAsync(services.Storage(), GrainId.Create("cart", "bob"));
        Assert.InRange(services.GetRequiredService<KnownStates>().Bytes, 18_000, 30_000);

        await services.Storage().WriteStateAsync("state", Ada, first);
        await services.Storage().WriteStateAsync("state", Ada, first);

        Assert.Equal([true, false], tapped.TakeWrites().Select(static bytes => bytes > 50_000));
    }

    [Fact]
    public async Task A_cleared_state_is_forgotten()
    {
        var services = NewSilo();
        using var readings = new MeterReadings(services.GetRequiredService<ProviderMetrics>().KnownStateBytes);
        var state = await CreateAsync(services.Storage(), Ada);
        Assert.InRange(readings.Sum, 18_000, 23_000);

        await services.Storage().ClearStateAsync("state", Ada, state);

        Assert.Equal(0, readings.Sum);
    }

    [Fact]
    public async Task A_state_is_forgotten_when_its_activation_ends()
    {
        await using var app = await Silos.AppHost.StartAsync(builder =>
        {
            Store.AddTo(builder.Services);
            builder.UseOrleans(static silo => silo.UseLocalhostClustering().WithClusterGrains().AddMultiDcGrainStorageAsDefault());
        });
        var known = app.Services.GetRequiredService<KnownStates>();
        var grain = app.Grains.GetGrain<Queries.IPurchaseGrain>("1");
        await grain.SetAsync(new('a', 5_000), 1);
        Assert.InRange(known.Bytes, 5_000, 7_000);

        await grain.Cast<Orleans.Core.Internal.IGrainManagementExtension>().DeactivateOnIdle();

        await UntilAsync(() => known.Bytes == 0, () => $"{known.Bytes} bytes are remembered");
    }

    private static async Task<GrainState<LongOrder>> ReadAsync(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<LongOrder>(new());
        await storage.ReadStateAsync("state", grain, state);
        return state;
    }

    private IServiceProvider NewSilo(IMultiDcClient? client = null, long maxKnownBytes = 10_000_000) =>
        Silo(silo => silo.AddMultiDcGrainStorageAsDefault().Services
            .AddSingleton(client ?? tapped.Client)
            .AddSingleton(services => new KnownStates(services.GetRequiredService<ProviderMetrics>()) { MaxBytes = maxKnownBytes }));

    private async Task<GrainState<LongOrder>> CreateAsync(IGrainStorage storage, GrainId grain, int lines = LinesOf20Kilobytes)
    {
        var state = new GrainState<LongOrder>(new() { Lines = [.. Enumerable.Range(0, lines).Select(_ => NewLine())] });
        await storage.WriteStateAsync("state", grain, state);
        Assert.InRange(Assert.Single(tapped.TakeWrites()), 3 * 200 * lines, int.MaxValue);
        return state;
    }

    private LongOrderLine NewLine() => new()
    {
        Id = new(random.GetHexString(32)),
        Price = random.Next(100, 100_000) / 100m,
        Quantity = random.Next(1, 10),
        AddedAt = Noon.AddTicks(random.NextInt64(TimeSpan.TicksPerDay)),
        Note = random.GetString("abcdefghijklmnopqrstuvwxyz ", 12),
    };

    private sealed class LosingClient(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        public bool LosesWrites { get; set; }

        public override Task<WriteResult> WriteAsync(
            string keyspace, Grains.WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken) => LosesWrites
            ? Task.FromResult<WriteResult>(new Unknown("no answer"))
            : Inner.WriteAsync(keyspace, operation, timeout, cancellationToken);

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new LosingClient(inner) { LosesWrites = LosesWrites };
    }
}

public sealed class LongOrder
{
    public List<LongOrderLine> Lines { get; set; } = [];
}

public sealed record LongOrderLine
{
    public Guid Id { get; set; }

    public decimal Price { get; set; }

    public int Quantity { get; set; }

    public DateTime AddedAt { get; set; }

    public string Note { get; set; } = "";
}
