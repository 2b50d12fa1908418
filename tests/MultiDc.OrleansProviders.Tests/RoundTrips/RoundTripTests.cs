using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Tests.Moving;
using MultiDc.Seeding;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

[Trait("Tier", "quick")]
public sealed class RoundTripTests : ProviderTests
{
    private static readonly JsonSerializerOptions WithFields = new() { IncludeFields = true };

    private readonly HomemadeStorage former = new("new");
    private IServiceProvider services;
    private int writes;

    public RoundTripTests() => services = Silo(silo => silo
        .AddMultiDcGrainStorageAsDefault(static options => options.CopyFrom = "former")
        .Services.AddKeyedSingleton<IGrainStorage>("former", former));

    // Release 0.4.0 stored format 1 with this serializer.
    private IGrainStorageSerializer Older => services.GetRequiredService<IGrainStorageSerializer>();

    private string Key => $"default/state/{{cart/ada}}/{writes}";

    [Fact]
    public async Task Generated_classes_and_values_read_back()
    {
        var check = typeof(RoundTripTests).GetMethod(nameof(CheckGeneratedAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;
        for (var seed = 0; seed < 60; seed++)
        {
            var random = new Random(unchecked((int)TestSeed.First + seed));
            await (Task)check.MakeGenericMethod(Generated.Class(random, depth: 2)).Invoke(this, [random])!;
        }
    }

    [Fact]
    public async Task Journaled_and_transactional_records_read_back()
    {
        await CheckAsync(new GrainStateWithMetaData<Preferences>(Preferences.Changed()));
        await CheckAsync(new LogStateWithMetaData<Preferences> { Log = [Preferences.Changed(), new()] });
        await CheckAsync(new TransactionalStateRecord<Preferences>
        {
            CommittedState = Preferences.Changed(),
            PendingStates = [new() { State = Preferences.Changed() }],
        });
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task The_format_matches_its_golden_file()
    {
        await CheckAsync(Preferences.Changed());
        var golden = await File.ReadAllLinesAsync(Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/state-json-2.txt"));
        Assert.Equal(Assert.Single(golden), await Keyspace.GetStringAsync(Key));
    }

    [Fact]
    public async Task A_state_in_format_1_reads_as_it_did()
    {
        var content = Older.Serialize(new Preferences { Name = "Ada" });
        await Keyspace.PutAsync(Key, $"1:{content}");
        AssertSame(Older.Deserialize<Preferences>(content), await ReadAsync<Preferences>());
    }

    [Fact]
    public async Task Defaults_of_structs_and_converted_members_read_back()
    {
        var state = new Converted { Address = null, Size = default, Inner = new(null, default) };
        Assert.Equal(state, await RoundTripAsync(state));
    }

    [Fact]
    public async Task A_static_initial_value_is_not_changed()
    {
        var before = Describe(new Statics<List<int>, Properties<int, string>>());
        await CheckAsync(new Statics<List<int>, Properties<int, string>>([42], new(42, "changed")));
        Assert.Equal(before, Describe(new Statics<List<int>, Properties<int, string>>()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Unusual_members_that_worked_before_still_work(bool mail)
    {
        var state = new Unusual { Exposed = { 1 }, Boxed = { ["int"] = 5, ["float"] = 0.1f }, Cache = 1, Mail = mail };
        (state.Self, state.Unordered) = (state, new(1, 5000));
        Assert.All(Enumerable.Range(0, 100), number => Assert.True(state.Unordered.TryAdd($"{number}", number)));
        var read = await RoundTripAsync(state);
        Assert.Equal((1, 5, 100, mail), (Assert.Single(read.Exposed), (int)read.Boxed["INT"], read.Unordered.Count, read.Mail));
        Assert.Same(read, read.Self);
        Assert.Null((await RoundTripAsync(new Guarded())).Name);
    }

    [Fact]
    public async Task A_private_field_with_an_id_is_stored_under_the_name_of_its_class()
    {
        var secretive = new Secretive();
        secretive.Add();
        Assert.Equal(2, (await RoundTripAsync(secretive)).Add());
        Assert.EndsWith("\"Secretive.count\":1}", $"{await StoredAsync()}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_state_that_would_not_read_back_is_rejected_with_the_remedy()
    {
        // Orleans allows the plain classes of this assembly, so this one comes from another.
        await AssertRejectedAsync(new List<object> { new HostOptions() }, @"State\[0\] .*HostOptions.*\[GenerateSerializer\]");
        await AssertRejectedAsync(new Positional<int, Func<int>>(1, static () => 1), @"State\.B .*Func<Int32>.*JsonIgnore");
        await AssertRejectedAsync(new Positional<int, Random>(1, new(7)), @"State\.B .*JsonIgnore");
        await AssertRejectedAsync(Descending(), @"State loses its comparer.*initializer");
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task A_callback_may_change_members_but_does_not_hide_the_loss_of_others()
    {
        var secretive = new Secretive();
        secretive.Add();
        var read = await RoundTripAsync(new WithCallback<Secretive> { Value = secretive });
        Assert.Equal((1, 2), (read.Loads, read.Value!.Add()));
        Assert.False((await RoundTripAsync(new WithCallback<Guarded> { Value = new(), Mail = false })).Mail);
        var stacked = await RoundTripAsync(new WithCallback<Stack<int>> { Value = new([1, 2]) });
        Assert.Equal((1, 2), (stacked.Loads, stacked.Value!.Peek()));
        await AssertRejectedAsync(new WithCallback<SortedSet<int>> { Value = Descending() }, @"State\.Value loses its comparer");
    }

    [Fact]
    public async Task A_callback_does_not_hide_the_loss_of_a_member_with_a_random_initial_value()
    {
        var state = new WithCallback<Unsettable> { Value = new() };
        Assert.Equal(state.Value.Id, (await RoundTripAsync(state)).Value!.Id);
    }

    [Fact]
    public async Task A_private_member_that_a_callback_rebuilds_is_never_doubled()
    {
        var state = new Summed();
        state.Add(3, marksDirty: false);
        Assert.Equal((3, false), (await RoundTripAsync(state)).Describe());
        state.Add(4, marksDirty: true);
        Assert.Equal((7, true), (await RoundTripAsync(state)).Describe());
    }

    [Fact]
    public async Task A_missing_number_that_is_populated_becomes_zero_in_a_class_with_constructor_arguments()
    {
        await Keyspace.PutAsync(Key, """1: {"Name":"a"}""");
        Assert.Equal(0, (await ReadAsync<Populated>()).Count);
    }

    [Fact]
    public async Task A_property_with_an_id_and_no_setter_keeps_its_value()
    {
        List<Chirp> chirps = [new("one"), new("two")];
        Assert.Equal(chirps, await RoundTripAsync(chirps));
    }

    [Fact]
    public async Task A_stored_null_is_read_after_its_member_has_stopped_being_nullable()
    {
        await Keyspace.PutAsync(Key, """1: {"A":null,"Value":null}""");
        Assert.Equal(0, (await ReadAsync<WithCallback<int>>()).Value);
        Assert.Equal(new Positional<int, string?>(0, null), await ReadAsync<Positional<int, string?>>());
    }

    [Fact]
    public async Task A_migration_keeps_default_values_and_reports_what_it_cannot_copy()
    {
        former.Put("0", Ada, Preferences.Changed());
        AssertSame(Preferences.Changed(), await ReadAsync<Preferences>());
        former.Put($"{++writes}", Ada, new Positional<int, Random>(1, new()));
        await Assert.ThrowsAsync<MultiDcRejectedException>(ReadAsync<Positional<int, Random>>);
    }

    [Fact]
    public async Task An_application_that_allows_all_types_keeps_that_setting()
    {
        services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault()
            .Configure<OrleansJsonSerializerOptions>(static options => options.AllowAllTypes = true));
        await CheckAsync(new Positional<HostOptions, Preferences>(new() { ShutdownTimeout = default }, Preferences.Changed()));
    }

    [Fact]
    public async Task A_serializer_that_the_application_chose_is_untouched()
    {
        IGrainStorageSerializer own = new JsonGrainStorageSerializer(new(Options.Create(new OrleansJsonSerializerOptions())));
        Action<IServiceCollection>[] choices =
        [
            all => all.AddSingleton(own),
            all => all.AddKeyedSingleton("Default", own),
            all => all.Configure<MultiDcStorageOptions>("Default", options => options.GrainStorageSerializer = own),
            all => all.Configure<OrleansJsonSerializerOptions>(
                options => options.JsonSerializerSettings.ObjectCreationHandling = Newtonsoft.Json.ObjectCreationHandling.Replace),
        ];
        foreach (var choose in choices)
        {
            services = Silo(silo => choose(silo.AddMultiDcGrainStorageAsDefault().Services));
            await RoundTripAsync(Preferences.Changed());
            Assert.Equal($"{own.Serialize(Preferences.Changed())}", $"{await StoredAsync()}");
        }
    }

    private static SortedSet<int> Descending() => new([1, 2], Comparer<int>.Create(static (one, other) => other - one));

    private static string Describe<T>(T state) => JsonSerializer.Serialize(state, WithFields);

    private static bool IsSame(string expected, string actual) => JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(actual));

    private static void AssertSame<T>(T expected, T actual) =>
        Assert.True(IsSame(Describe(expected), Describe(actual)), $"{typeof(T)}: wrote {Describe(expected)}, read {Describe(actual)}");

    private async Task CheckGeneratedAsync<T>(Random random)
    {
        for (var i = 0; i < 5; i++)
        {
            await CheckAsync((T)Generated.Value(typeof(T), random));
        }
    }

    private async Task AssertRejectedAsync<T>(T state, string pattern) =>
        Assert.Matches(pattern, (await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(state))).Message);

    private async Task CheckAsync<T>(T state) => AssertSame(state, await RoundTripAsync(state));

    private async Task<T> RoundTripAsync<T>(T state)
    {
        await services.Storage().WriteStateAsync($"{++writes}", Ada, new GrainState<T>(state));
        return await ReadAsync<T>();
    }

    private async Task<T> ReadAsync<T>()
    {
        var state = new GrainState<T>();
        await services.Storage().ReadStateAsync($"{writes}", Ada, state);
        return state.State!;
    }

    private async Task<BinaryData> StoredAsync() => new((await Keyspace.GetStringAsync(Key))!["1:".Length..]);
}
