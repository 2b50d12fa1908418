using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.ComponentModel;
using System.Globalization;
using Newtonsoft.Json;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>States that Orleans' own serializer reads back as the application wrote them. The check of a write must accept each.</summary>
[Trait("Tier", "quick")]
public sealed class WorkingStateTests : ProviderTests
{
    private readonly IServiceProvider services;
    private int writes;

    public WorkingStateTests() => services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault());

    [Theory]
    [InlineData(DateTimeKind.Utc)]
    [InlineData(DateTimeKind.Local)]
    [InlineData(DateTimeKind.Unspecified)]
    public async Task Times(DateTimeKind kind)
    {
        var time = DateTime.SpecifyKind(Noon.AddTicks(1), kind);
        await CheckAsync(new Box<DateTime>(time), static one => $"{one.Value:O}");
        await CheckAsync(new Box<object>(time), static one => $"{one.Value:O}");
        await CheckAsync(new Dictionary<DateTime, DateOnly> { [time] = new(2026, 1, 31) }, static all => $"{all.Keys.Single():O}");
    }

    [Fact]
    public async Task Collections()
    {
        string[] names = ["b", "A", "c", .. Enumerable.Range(0, 50).Select(static number => $"n{number}")];
        await CheckItemsAsync(names.ToDictionary(static name => name, StringComparer.OrdinalIgnoreCase));
        await CheckItemsAsync(new SortedSet<string>(names, StringComparer.Ordinal));
        await CheckItemsAsync(new ConcurrentBag<string>(names));
        await CheckItemsAsync(new Hashtable(names.ToDictionary(static name => name)));
        await CheckItemsAsync(names.ToImmutableHashSet(StringComparer.OrdinalIgnoreCase));
        await CheckItemsAsync(names.ToImmutableArray());
        await CheckItemsAsync(ImmutableQueue.CreateRange(names));
        await CheckItemsAsync<IEnumerable<string>>(names);
        await CheckItemsAsync<IReadOnlyCollection<string>>(names.ToHashSet());
        await CheckItemsAsync<IReadOnlyList<string>>(new ReadOnlyCollection<string>(names));
        await CheckItemsAsync(new[,] { { 1, 2 }, { 3, 4 } });
        await CheckItemsAsync(new List<object?> { 1, (byte)2, 0.5f, 1.5m, "text", true, null });
    }

    [Fact]
    public Task A_class_with_a_type_converter_and_without_equality() =>
        CheckAsync(new Box<Sku>(new("A-1")), static one => one.Value.Text);

    [Fact]
    public Task A_cache_that_a_getter_fills() => CheckAsync(new Cached { Prices = { 1, 2 } }, static one => $"{one.Total}");

    [Fact]
    public Task A_cache_that_a_method_fills() =>
        CheckAsync(new Indexed { Names = { "ada" } }, static one => $"{one.Has("ada")} {one.Names[0]}");

    [Fact]
    public Task A_property_that_changes_by_itself() => CheckAsync(new Ticking { Name = "ada" }, static one => one.Name);

    [Fact]
    public async Task Fields_behind_ignored_properties_are_not_stored()
    {
        await CheckAsync(new Ignoring { Name = "ada", Token = "secret", Password = "secret" }, static one => one.Name);
        Assert.DoesNotContain("secret", await Keyspace.GetStringAsync($"default/state/{{cart/ada}}/{writes}"));
    }

    [Fact]
    public Task A_static_instance_without_a_usable_constructor() => CheckAsync(new Ticket(), static one => one.Status.Name);

    [Fact]
    public Task A_long_chain_of_references_that_is_flat_in_JSON()
    {
        var ledger = new Ledger();
        for (var i = 0; i < 50_000; i++)
        {
            ledger.Last = new() { Previous = ledger.Last };
            ledger.Entries.Add(ledger.Last);
        }

        return CheckAsync(ledger, static one => $"{one.Entries.Count} {one.Last!.Previous == one.Entries[^2]}");
    }

    private Task CheckItemsAsync<T>(T items)
        where T : IEnumerable =>
        CheckAsync(new Box<T>(items), static one => string.Join(' ', one.Value.Cast<object>().Select(static item => $"{item}").Order()));

    private async Task CheckAsync<T>(T state, Func<T, string> observe)
    {
        var orleans = services.GetRequiredService<IGrainStorageSerializer>();
        var expected = observe(state);
        Assert.Equal(expected, observe(orleans.Deserialize<T>(orleans.Serialize(state))!));

        await services.Storage().WriteStateAsync($"{++writes}", Ada, new GrainState<T>(state));
        var read = new GrainState<T>();
        await services.Storage().ReadStateAsync($"{writes}", Ada, read);
        Assert.Equal(expected, observe(read.State!));
    }

    internal sealed record Box<T>(T Value);

    [TypeConverter(typeof(SkuConverter))]
    internal sealed class Sku(string text)
    {
        public string Text => text;
    }

    internal sealed class SkuConverter : TypeConverter
    {
        public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) => sourceType == typeof(string);

        public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) => new Sku((string)value);

        public override object ConvertTo(ITypeDescriptorContext? context, CultureInfo? culture, object? value, Type destinationType) =>
            ((Sku)value!).Text;
    }

    [GenerateSerializer]
    internal sealed class Cached
    {
        [Id(0)]
        private int? total;

        [Id(1)]
        public List<int> Prices { get; } = [];

        public int Total => total ??= Prices.Sum();
    }

    [GenerateSerializer]
    internal sealed class Indexed
    {
        [Id(0)]
        private HashSet<string>? index;

        [Id(1)]
        private readonly List<string> names = [];

        public IList<string> Names => names;

        public bool Has(string name) => (index ??= [.. names]).Contains(name);
    }

    internal sealed class Ticking
    {
        private static long now;

        public string Name { get; set; } = "";

        public long Age { get => Interlocked.Increment(ref now) + Name.Length; set => _ = value; }
    }

    [GenerateSerializer]
    internal sealed class Ignoring
    {
        [Id(0)]
        private string? token;

        [Id(1)]
        public string Name { get; set; } = "";

        [JsonIgnore]
        public string? Token { get => token; set => token = value?.Trim(); }

        [field: Id(2)]
        [JsonIgnore]
        public string? Password { get; set; }
    }

    internal sealed class Status
    {
        private Status(string name) => Name = name;

        public static Status Open { get; } = new("open");

        public string Name { get; }
    }

    internal sealed class Ticket
    {
        public Status Status { get; set; } = Status.Open;
    }

    internal sealed class Ledger
    {
        // Newtonsoft.Json writes fields before properties.
        public readonly List<Entry> Entries = [];

        public Entry? Last { get; set; }
    }

    internal sealed class Entry
    {
        public Entry? Previous { get; set; }
    }
}
