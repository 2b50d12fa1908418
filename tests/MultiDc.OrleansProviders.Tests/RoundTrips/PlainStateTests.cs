using System.Runtime.Serialization;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.Seeding;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>A write may skip the check only if the check would find nothing.</summary>
public sealed class PlainStateTests : ProviderTests
{
    private readonly IServiceProvider services;
    private CompatibleJson json;

    public PlainStateTests()
    {
        services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault());
        json = JsonWith(static _ => { });
    }

    [Fact, Trait("Tier", "quick")]
    public void Random_states_that_skip_the_check_would_pass_it() => CheckRandomStates(types: 25, statesOfType: 20);

    [Fact, Trait("Tier", "long")]
    public void Many_random_states_that_skip_the_check_would_pass_it() => CheckRandomStates(types: 500, statesOfType: 200);

    [Fact, Trait("Tier", "quick")]
    public void Random_scalars_that_skip_the_check_would_pass_it()
    {
        var states = new RandomStates(new(unchecked((int)TestSeed.First)));
        foreach (var scalar in RandomStates.ScalarTypes)
        {
            Assert.InRange(CountPlain(states, typeof(List<>).MakeGenericType(scalar), 300), 150, 300);
        }
    }

    [Fact, Trait("Tier", "quick")]
    public void A_plain_state_is_not_read_back()
    {
        List<Line> lines = [.. Enumerable.Range(0, 1000).Select(static number => new Line { Name = $"product {number}" })];
        Assert.True(json.Plain.Includes(lines, lines.GetType()));
        Assert.True(json.ReadsBack(lines, lines.GetType()));

        var written = AllocatedBy(() => json.Write(lines, lines.GetType(), new(new(new(), null))));

        Assert.InRange(written, 1, AllocatedBy(() => json.ReadsBack(lines, lines.GetType())) * 0.8);
    }

    [Fact, Trait("Tier", "quick")]
    public void Values_that_would_change_are_checked()
    {
        List<string> shared = ["a"];
        AssertChecked(new List<string> { "\uD83D" });
        AssertChecked(new List<float> { 7.038531E-26f });
        AssertChecked(new List<Huge> { (Huge)ulong.MaxValue });
        AssertChecked(new List<List<string>> { shared, shared });
        AssertChecked(new List<Line> { new SecretLine(7) });
        AssertChecked(new Dictionary<string, int> { ["$id"] = 1 });
        AssertChecked(new Dictionary<string, int> { ["\uD83D"] = 1 });
        AssertChecked(new HashSet<string>(StringComparer.OrdinalIgnoreCase));
        AssertChecked(new List<Unit> { Unit.Meter });
    }

    [Fact, Trait("Tier", "quick")]
    public void Each_depth_is_checked_or_reads_back()
    {
        var tree = new Tree();
        List<bool> isPlain = [];
        for (var depth = 0; depth < 40; depth++)
        {
            isPlain.Add(AgreesAndIsPlain(tree, typeof(Tree)));
            tree = new() { Children = [tree] };
        }

        Assert.Equal((true, false), (isPlain[0], isPlain[^1]));
    }

    // A new instance of each of these reads back, so only the rules can tell.
    [Fact, Trait("Tier", "quick")]
    public void Classes_with_logic_are_checked()
    {
        AssertChecked(new Doubling { Count = 1 });
        AssertChecked(new Halving(4));
        AssertChecked(new Forgetting(0) { Count = 1 });
        AssertChecked(new Swapping(1, 2));
        AssertChecked(new Throwing(0) { Count = -1 });
        AssertChecked(new Aliasing { First = new() { Name = "a" }, Second = new() { Name = "b" } });
        AssertChecked(new IgnoringCase { Counts = new() { ["a"] = 1, ["A"] = 2 } });
        AssertChecked(new SecretLine(7));
        AssertChecked(new Resetting { Count = 1 }, differs: false);
        AssertChecked(new KeepingName { Name = null });
        AssertChecked(new Rounding { Price = 1.5 });
        AssertChecked(new Hiding { Name = "a" }, differs: false);
    }

    [Fact, Trait("Tier", "quick")]
    public void Other_settings_are_checked()
    {
        json = JsonWith(static settings => settings.DateFormatString = "yyyy-MM-dd");
        AssertChecked(new List<DateTime> { Given.Noon });
        json = JsonWith(static settings => settings.Converters.Add(new UnixDateTimeConverter()));
        AssertChecked(new List<DateTime> { Given.Noon.AddTicks(1) });
        json = JsonWith(static settings => settings.Converters.Add(new NullableCentsConverter()));
        AssertChecked(new Priced(9.99m));
    }

    private static long AllocatedBy(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private CompatibleJson JsonWith(Action<JsonSerializerSettings> change)
    {
        var orleans = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value;
        var settings = CompatibleJson.Adapt(orleans.JsonSerializerSettings);
        change(settings);
        var shapes = new TypeShapes(settings, null);
        return new(shapes, new StateTypes(services, shapes));
    }

    private void CheckRandomStates(int types, int statesOfType)
    {
        var plain = 0;
        for (var seed = 0; seed < types; seed++)
        {
            var states = new RandomStates(new(unchecked((int)TestSeed.First + seed)));
            plain += CountPlain(states, states.NewClass(depth: 2), statesOfType);
        }

        Assert.InRange(plain, types * statesOfType / 4, (types * statesOfType) - 1);
    }

    private int CountPlain(RandomStates states, Type type, int count) =>
        Enumerable.Range(0, count).Count(_ => AgreesAndIsPlain(states.NewState(type), type));

    private bool AgreesAndIsPlain(object state, Type type)
    {
        var isPlain = json.Plain.Includes(state, type);
        if (isPlain && !json.ReadsBack(state, type))
        {
            Assert.Fail($"violation: this plain {type} does not read back: {JsonConvert.SerializeObject(state)}");
        }

        return isPlain;
    }

    private void AssertChecked<T>(T state, bool differs = true)
    {
        Assert.False(json.Plain.Includes(state, typeof(T)), $"violation: a {typeof(T)} skips the check");
        Assert.True(!differs || !json.ReadsBack(state, typeof(T)), $"this {typeof(T)} reads back, so it proves nothing");
    }

    internal enum Huge : ulong
    {
        None,
    }

    internal class Line
    {
        public string? Name { get; set; } = "";
    }

    internal sealed class Tree
    {
        public List<Tree> Children { get; set; } = [];

        public byte[] Data { get; set; } = [];
    }

    internal sealed class Unit(string name)
    {
        public static readonly Unit Meter = new("m");

        public string Name { get; } = name;
    }

    internal sealed class SecretLine : Line
    {
        private readonly int secret;

        public SecretLine()
        {
        }

        public SecretLine(int secret) => this.secret = secret;

        public override string ToString() => $"{secret}";
    }

    internal sealed class Doubling
    {
        public int Count { get; set => field = 2 * value; }
    }

    internal sealed record Halving(int Count)
    {
        public int Count { get; init; } = Count / 2;
    }

    internal sealed class Forgetting
    {
        public Forgetting(int count)
        {
        }

        public int Count { get; set; }
    }

    internal sealed class Swapping(int first, int second)
    {
        public int First { get; } = second;

        public int Second { get; } = first;
    }

    internal sealed class Throwing
    {
        public Throwing(int count)
        {
            Count = count;
            ArgumentOutOfRangeException.ThrowIfNegative(count);
        }

        public int Count { get; set; }
    }

    internal sealed class Aliasing
    {
        public Aliasing() => First = Second = new();

        public Line First { get; set; }

        public Line Second { get; set; }
    }

    internal sealed class IgnoringCase
    {
        public Dictionary<string, int> Counts { get; set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    internal sealed class Resetting
    {
        public int Count { get; set; }

        [OnDeserialized]
        private void Reset(StreamingContext context) => Count = 0;
    }

    internal sealed class KeepingName
    {
        [JsonProperty(NullValueHandling = NullValueHandling.Ignore)]
        public string? Name { get; set; } = "new";
    }

    internal sealed class Rounding
    {
        [JsonConverter(typeof(RoundingConverter))]
        public double Price { get; set; }
    }

    internal sealed class Hiding : Line
    {
        public new string? Name { get; set; }
    }

    internal sealed record Priced(decimal Price);

    private sealed class NullableCentsConverter : JsonConverter
    {
        public override bool CanConvert(Type objectType) => objectType == typeof(decimal?);

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
            writer.WriteValue((decimal?)value * 100);

        public override object ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
            (decimal)(double)reader.Value! / 100;
    }

    private sealed class RoundingConverter : JsonConverter<double>
    {
        public override void WriteJson(JsonWriter writer, double value, JsonSerializer serializer) => writer.WriteValue(Math.Floor(value));

        public override double ReadJson(
            JsonReader reader, Type objectType, double existingValue, bool hasExistingValue, JsonSerializer serializer) =>
            (double)reader.Value!;
    }
}
