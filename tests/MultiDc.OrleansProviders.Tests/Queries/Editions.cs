using System.Runtime.Serialization;
using MultiDc.OrleansProviders.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>A version of a state class and its index. All have the same grain type, index name and index version.</summary>
internal abstract record Edition(string Name)
{
    public abstract void AddTo(ISiloBuilder silo);

    public abstract Task ChangeAsync(IServiceProvider silo, GrainId grain, Random random);

    /// <summary>Compares queries with the states as their grains would read them.</summary>
    public abstract Task RequireExactAsync(IServiceProvider silo, GrainId[] grains);

    public sealed override string ToString() => Name;
}

internal sealed record Edition<TGrain, TState, TValue>(string Name, Func<TState, TValue?> Select, JsonConverter? Converter = null)
    : Edition(Name)
    where TState : Editions.IOrder
{
    public GrainIndex<TGrain, TState, TValue> Index { get; } = new("by-value", Select);

    // Real versions of a class have the same name, but these cannot.
    public override void AddTo(ISiloBuilder silo) => silo.AddMultiDcGrainIndex(Index).Services
        .Configure<Orleans.Serialization.OrleansJsonSerializerOptions>(options =>
        {
            options.JsonSerializerSettings.TypeNameHandling = TypeNameHandling.None;
            if (Converter is not null)
            {
                options.JsonSerializerSettings.Converters.Add(Converter);
            }
        });

    public override async Task ChangeAsync(IServiceProvider silo, GrainId grain, Random random)
    {
        var stored = await ReadAsync(silo, grain);
        if (stored.RecordExists && random.Next(8) == 0)
        {
            await silo.Storage().ClearStateAsync("state", grain, stored);
            return;
        }

        stored.State!.Change(random.Next(100));
        await silo.Storage().WriteStateAsync("state", grain, stored);
    }

    public override async Task RequireExactAsync(IServiceProvider silo, GrainId[] grains)
    {
        List<(GrainId Id, TValue Value)> all = [];
        foreach (var grain in grains)
        {
            if (await ReadAsync(silo, grain) is { RecordExists: true } stored && Select(stored.State!) is { } value)
            {
                all.Add((grain, value));
            }
        }

        var queries = silo.GetRequiredService<IGrainQueries>();
        foreach (var same in all.GroupBy(static one => one.Value, static one => one.Id))
        {
            Assert.Equal(same.Order(), (await queries.FindAsync(Index, same.Key).Select(static one => one.Id).ToArrayAsync()).Order());
        }

        var range = await queries.FindRangeAsync(Index, default, default).Select(static one => one.Id).ToArrayAsync();
        Assert.Equal(all.Select(static one => one.Id).Order(), range.Order());
    }

    private static async Task<GrainState<TState>> ReadAsync(IServiceProvider silo, GrainId grain)
    {
        var stored = new GrainState<TState>();
        await silo.Storage().ReadStateAsync("state", grain, stored);
        return stored;
    }
}

/// <summary>Versions of one state class. The classes of their grains have no interface, so no silo hosts them.</summary>
internal static class Editions
{
    public const string Type = "edition";

    private static readonly string?[] Customers = [null, "ada", "Ada", " bob", "ADA"];

    public enum Status
    {
        New,
        Paid,
    }

    public enum LongerStatus
    {
        New,
        Reserved,
        Paid,
    }

    public interface IOrder
    {
        void Change(int number);
    }

    public static Edition<FirstGrain, First, string> ByCustomer { get; } = new("first", static order => order.Customer);

    /// <summary>Any two of them give some stored state different entries.</summary>
    public static Edition[] All { get; } =
    [
        ByCustomer,
        new Edition<FirstGrain, First, string>("selector", static order => order.Customer?.ToUpperInvariant()),
        new Edition<FirstGrain, First, string>("converter in the settings", static order => order.Customer, new Trimming()),
        new Edition<TrimmedGrain, Trimmed, string>("converter on the member", static order => order.Customer),
        new Edition<RenamedGrain, Renamed, string>("stored name", static order => order.Customer),
        new Edition<SetterGrain, WithSetter, string>("setter", static order => order.Customer),
        new Edition<CallbackGrain, WithCallback, string>("callback", static order => order.Customer),
        new Edition<FirstGrain, First, Status?>("enum", static order => order.Status),
        new Edition<SecondGrain, Second, LongerStatus?>("longer enum", static order => order.Status),
        new Edition<FirstGrain, First, int?>("total", static order => order.Total),
        new Edition<SecondGrain, Second, int?>("computed total", static order => order.Total),
        new Edition<FirstGrain, First, int?>("initial value", static order => order.Tax),
        new Edition<SecondGrain, Second, int?>("other initial value", static order => order.Tax),
        Above(10),
        Above(60),
    ];

    public static string FingerprintOf(IServiceProvider silo) => silo.GetRequiredService<GrainIndexes>().All[0].Fingerprint.Value;

    private static Edition<FirstGrain, First, bool?> Above(int limit) => new($"captured {limit}", order => order.Net > limit);

    internal sealed class First : IOrder
    {
        public string? Customer { get; set; }

        [JsonConverter(typeof(StringEnumConverter))]
        public Status Status { get; set; }

        public int Net { get; set; }

        [JsonIgnore]
        public int Total => Net;

        [JsonIgnore]
        public int Tax { get; } = 19;

        public void Change(int number) => (Customer, Status, Net) = (Customers[number % 5], (Status)(number % 2), number);
    }

    /// <summary>Its customer is read as that of <see cref="First"/> is.</summary>
    internal sealed class Second : IOrder
    {
        public List<string> Tags { get; set; } = ["new"];

        public string? Customer { get; set; }

        [JsonConverter(typeof(StringEnumConverter))]
        public LongerStatus Status { get; set; }

        public int Net { get; set; }

        [JsonIgnore]
        public int Total => Net + 5;

        [JsonIgnore]
        public int Tax { get; } = 21;

        public void Change(int number) => (Customer, Status, Net) = (Customers[number % 5], (LongerStatus)(2 * (number % 2)), number);
    }

    internal sealed class Trimmed : IOrder
    {
        [JsonConverter(typeof(Trimming))]
        public string? Customer { get; set; }

        public void Change(int number) => Customer = Customers[number % 5]?.Trim();
    }

    internal sealed class Renamed : IOrder
    {
        [JsonProperty("Buyer")]
        public string? Customer { get; set; }

        public void Change(int number) => Customer = Customers[number % 5];
    }

    internal sealed class WithSetter : IOrder
    {
        public string? Customer { get; set => field = value?.Replace('a', 'e'); }

        public void Change(int number) => Customer = Customers[number % 5];
    }

    internal sealed class WithCallback : IOrder
    {
        public string? Customer { get; set; }

        public void Change(int number) => Customer = Customers[number % 5] ?? "nobody";

        [OnDeserialized]
        internal void Complete(StreamingContext context) => Customer ??= "nobody";
    }

    internal sealed class Dated : IOrder
    {
        public DateTime CreatedAt { get; set; } = DateTime.UtcNow;

        [JsonIgnore]
        public Guid Session { get; } = Guid.NewGuid();

        public int Net { get; set; }

        public void Change(int number) => Net = number;
    }

    internal sealed class Trimming : JsonConverter<string>
    {
        public override void WriteJson(JsonWriter writer, string? value, JsonSerializer serializer) => writer.WriteValue(value);

        public override string? ReadJson(
            JsonReader reader, Type objectType, string? existingValue, bool hasExistingValue, JsonSerializer serializer) =>
            ((string?)reader.Value)?.Trim();
    }

    [GrainType(Type)]
    internal sealed class FirstGrain : Grain<First>;

    [GrainType(Type)]
    internal sealed class SecondGrain : Grain<Second>;

    [GrainType(Type)]
    internal sealed class TrimmedGrain : Grain<Trimmed>;

    [GrainType(Type)]
    internal sealed class RenamedGrain : Grain<Renamed>;

    [GrainType(Type)]
    internal sealed class SetterGrain : Grain<WithSetter>;

    [GrainType(Type)]
    internal sealed class CallbackGrain : Grain<WithCallback>;

    [GrainType(Type)]
    internal sealed class DatedGrain : Grain<Dated>;
}
