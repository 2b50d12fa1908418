using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.GrainStorage;

[Trait("Tier", "quick")]
public sealed class StorageTests : ProviderTests
{
    private readonly IServiceProvider services;
    private readonly IGrainStorage storage;

    public StorageTests()
    {
        services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(static options => options.Application = "shop"));
        storage = services.Storage();
    }

    [Fact]
    public async Task An_absent_state_is_new_also_over_old_data()
    {
        var state = await storage.ReadAsync(Ada);
        Assert.Equal((null, null, false), (state.State!.Item, state.ETag, state.RecordExists));
    }

    [Fact]
    public async Task Each_write_gives_a_new_ETag_that_holds_in_another_silo()
    {
        var state = await storage.SetAsync(Ada, "чай");
        var first = state.ETag;
        Assert.True(state.RecordExists);

        // As after a migration: the other silo writes the same value, without a read.
        var other = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(), "MultiDc:Application=shop").Storage();
        await other.WriteStateAsync("state", Ada, state);
        Assert.NotEqual(first, state.ETag);
        var read = await storage.ReadAsync(Ada);
        Assert.Equal(("чай", state.ETag, true), (read.State!.Item, read.ETag, read.RecordExists));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("0")]
    [InlineData("stale")]
    [InlineData("W/\"of another provider\"")]
    public async Task Another_ETag_neither_writes_nor_clears_and_leaves_the_argument_alone(string? etag)
    {
        var stale = (await storage.SetAsync(Ada, "tea")).ETag;
        await storage.SetAsync(Ada, new string('x', 100_000));
        etag = etag == "stale" ? stale : etag;
        var state = new GrainState<Basket>(new() { Item = "mine" }, etag) { RecordExists = true };

        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("state", Ada, state));
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync("state", Ada, state));
        Assert.Equal(("mine", etag, true), (state.State!.Item, state.ETag, state.RecordExists));
        Assert.Equal(100_000, (await storage.ItemAsync(Ada))!.Length);
    }

    [Fact]
    public async Task An_ETag_does_not_bring_back_a_state_that_another_has_cleared()
    {
        var mine = await storage.SetAsync(Ada, "tea");
        await storage.ClearStateAsync("state", Ada, await storage.ReadAsync(Ada));
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("state", Ada, mine));
        mine.ETag = "0";
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("state", Ada, mine));
    }

    [Fact]
    public async Task Clearing_works_before_a_write_and_twice_and_leaves_nothing()
    {
        var state = new GrainState<Basket>(new() { Item = "tea" });
        await storage.ClearStateAsync("state", Ada, state);
        state.State!.Item = "tea";
        await storage.WriteStateAsync("state", Ada, state);
        await storage.ClearStateAsync("state", Ada, state);
        Assert.Equal((null, null, false), (state.State.Item, state.ETag, state.RecordExists));
        await storage.ClearStateAsync("state", Ada, state);
        Assert.Empty(await KeysAsync());
        Assert.False((await storage.ReadAsync(Ada)).RecordExists);

        await storage.WriteStateAsync("state", Ada, state);
        Assert.True((await storage.ReadAsync(Ada)).RecordExists);
    }

    [Fact]
    public async Task A_null_state_reads_as_a_new_one_with_an_ETag_that_works()
    {
        await storage.WriteStateAsync("state", Ada, new GrainState<Basket> { State = null! });
        var state = await storage.ReadAsync(Ada);
        Assert.Equal((null, true), (state.State!.Item, state.RecordExists));
        await storage.WriteStateAsync("state", Ada, state);
    }

    [Fact]
    public async Task Grains_names_and_applications_are_apart()
    {
        var longKey = new string('ж', 5000);
        (GrainId Grain, string Name)[] states =
        [
            (Ada, "state"), (Ada, "State"), (Ada, ""), (Ada, longKey), (Ada, longKey + "x"), (GrainId.Create("order", "ada"), "state"),
            (GrainId.Create("a/b", "c"), "d"), (GrainId.Create("a", "b/c"), "d"), (GrainId.Create("a", "b%2Fc"), "d"),
            (GrainId.Create("a", "b"), "c/d"), (GrainId.Create("cart", "020235"), "state"), (GrainId.Create("cart", "20235"), "state"),
            (GrainId.Create("cart", "{x}"), "state"), (GrainId.Create("cart", "}{"), "{"), (GrainId.Create("cart", longKey), longKey),
            (GrainId.Create("cart", longKey + "x"), longKey), (GrainId.Create("box`1[[int]]", "1"), "state"),
            (GrainId.Create("box`1[[string]]", "1"), "state"),
            (GrainId.Create(Ada.Type, GrainIdKeyExtensions.CreateIntegerKey(1)), "state"),
            (GrainId.Create(Ada.Type, GrainIdKeyExtensions.CreateIntegerKey(1, "x")), "state"),
            (GrainId.Create(Ada.Type, GrainIdKeyExtensions.CreateGuidKey(Guid.Empty, "x")), "state"),
            (GrainId.Create(Ada.Type, new IdSpan([0xFF])), "state"), (GrainId.Create(Ada.Type, new IdSpan([0xFE])), "state"),
        ];
        foreach (var (index, (grain, name)) in states.Index())
        {
            await storage.WriteStateAsync(name, grain, new GrainState<Basket>(new() { Item = $"{index}" }));
        }

        foreach (var (index, (grain, name)) in states.Index())
        {
            Assert.Equal($"{index}", await storage.ItemAsync(grain, name));
        }

        var other = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(), "MultiDc:Application=shop2").Storage();
        Assert.Null(await other.ItemAsync(Ada));
    }

    [Fact]
    public async Task A_renamed_class_keeps_its_state()
    {
        await storage.SetAsync(Ada, "tea");
        var state = new GrainState<Dictionary<string, string>>();
        var plain = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(
            static options => (options.Application, options.GrainStorageSerializer) = ("shop", new PlainJson())));
        await plain.Storage().ReadStateAsync("state", Ada, state);
        Assert.Equal("tea", state.State!["Item"]);
    }

    [Fact]
    public async Task Many_grains_write_in_parallel_and_of_rivals_for_one_state_one_wins()
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => Task.Run(async () =>
        {
            var grain = GrainId.Create("cart", $"{number}");
            var state = await storage.ReadAsync(grain);
            for (var i = 0; i < 10; i++)
            {
                state.State!.Item = $"{number}/{i}";
                await storage.WriteStateAsync("state", grain, state);
            }

            Assert.Equal($"{number}/9", await storage.ItemAsync(grain));
        })));

        var failures = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(
            () => Record.ExceptionAsync(() => storage.WriteStateAsync("state", Ada, new GrainState<Basket>(new()))))));
        Assert.Equal((1, 19), (failures.Count(static one => one is null), failures.OfType<InconsistentStateException>().Count()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_without_an_answer_ends_the_activation_and_the_next_reads_the_truth(bool hasHappened)
    {
        var state = await storage.SetAsync(Ada, "tea");
        state.State!.Item = "coffee";
        Faults.NextWrites(hasHappened ? WriteFault.AnswerLost : WriteFault.RequestLost);
        var exception = await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("state", Ada, state));
        Assert.IsType<MultiDcOutcomeUnknownException>(exception.InnerException);
        Assert.Equal(hasHappened ? "coffee" : "tea", await storage.ItemAsync(Ada));
        await storage.SetAsync(Ada, "milk");
    }

    [Fact]
    public async Task A_write_that_arrives_late_does_not_undo_a_newer_one()
    {
        await storage.SetAsync(Ada, "tea");
        Faults.NextWrites(WriteFault.Late);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.SetAsync(Ada, "late"));
        await storage.SetAsync(Ada, "newer");
        Assert.Equal("newer", await storage.ItemAsync(Ada));
    }

    [Theory]
    [InlineData(RejectionReason.Unavailable, "multidc status")]
    [InlineData(RejectionReason.QuotaExceeded, "QuotaExceeded")]
    [InlineData(RejectionReason.AccessDenied, "multidc access grant")]
    [InlineData(RejectionReason.LoginRequired, "CertificateFile")]
    public async Task A_refusal_is_no_conflict_and_no_empty_state(RejectionReason reason, string text)
    {
        var state = await storage.SetAsync(Ada, "tea");
        Faults.NextWrites(WriteFault.Reject(reason));
        Faults.NextReads(reason);
        var written = await Assert.ThrowsAsync<MultiDcRejectedException>(() => storage.WriteStateAsync("state", Ada, state));
        var read = await Assert.ThrowsAsync<MultiDcRejectedException>(() => storage.ReadStateAsync("state", Ada, state));
        Assert.All([written.Message, read.Message], message => Assert.Contains(text, message));
        Assert.Contains("cart/ada", written.Message);
        await storage.WriteStateAsync("state", Ada, state);
    }

    [Fact]
    public async Task The_largest_state_is_stored_and_a_larger_one_is_refused_before_it_is_sent()
    {
        var plain = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(static o => o.GrainStorageSerializer = new PlainJson()))
            .Storage();
        var largest = new string('x', 16_777_216 - """{"Item":""}""".Length);
        await plain.SetAsync(Ada, largest);
        Faults.OnWrite = static (_, _) => throw new InvalidOperationException("it was sent");
        var exception = await Assert.ThrowsAsync<MultiDcRejectedException>(() => plain.SetAsync(Ada, largest + "x"));
        Assert.Matches("cart/ada.*16777217 bytes; at most 16777216.*Split it", exception.Message);
        Assert.Equal(largest, await plain.ItemAsync(Ada));
    }

    [Fact]
    public async Task A_keyspace_that_does_not_exist_is_named_with_the_command_and_is_used_once_it_exists()
    {
        var other = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault(static options => options.Keyspace = "carts")).Storage();
        var exception = await Assert.ThrowsAsync<MultiDcRejectedException>(() => other.ReadAsync(Ada));
        Assert.Contains("multidc keyspace create carts", exception.Message);
        Assert.IsAssignableFrom<Applied>(await Store.Client.CreateKeyspaceAsync("carts", 2));
        await other.SetAsync(Ada, "tea");
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Reads_are_linearizable_whatever_the_keyspace_says()
    {
        var spy = ReadLevelSpy.Over(Store.Client, out var levels);
        var spied = Silo(silo => silo.AddMultiDcGrainStorageAsDefault().Services.AddSingleton(spy)).Storage();
        await spied.ReadAsync(Ada);
        Assert.Equal([ReadLevelKind.Linearizable], levels);
    }

    [Fact]
    public async Task A_cancelled_call_throws_and_changes_nothing()
    {
        var (state, cancelled) = (new GrainState<Basket>(new()), new CancellationToken(canceled: true));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => storage.WriteStateAsync("state", Ada, state, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => storage.ReadStateAsync("state", Ada, state, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => storage.ClearStateAsync("state", Ada, state, cancelled));
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Conflicts_unknown_writes_and_bytes_are_measured()
    {
        using var readings = new MeterReadings(services.GetRequiredService<ProviderMetrics>().Conflicts.Meter);

        Faults.NextWrites(WriteFault.AnswerLost);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.SetAsync(Ada, "tea"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync("state", Ada, new GrainState<Basket>()));
        Assert.Equal(
            ["multidc.orleans.state.size", "multidc.orleans.state.unknown", "multidc.orleans.state.conflicts"],
            readings.All.Select(static reading => reading.Name));
    }
}
