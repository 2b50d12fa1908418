using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

[GenerateSerializer]
internal sealed class Preferences
{
    [Id(0)]
    public bool Mail { get; set; } = true;

    [Id(1)]
    public string? Name { get; set; } = "guest";

    [Id(2)]
    public List<string> Tags { get; set; } = ["new"];

    public static Preferences Changed() => new() { Mail = false, Name = null, Tags = ["old"] };
}

[GenerateSerializer]
internal sealed record Converted
{
    [Id(0)]
    public IPAddress? Address { get; set; } = IPAddress.Loopback;

    [Id(1)]
    public (int, int) Size { get; set; } = (3, 4);

    [Id(2)]
    public Positional<IPAddress?, GrainId>? Inner { get; set; }
}

/// <summary>Unusual members that work with Orleans' serializer.</summary>
[GenerateSerializer]
internal sealed class Unusual
{
    [Id(0)]
    private readonly List<int> hidden = [];

    public IList<int> Exposed => hidden;

    public string Computed => $"{hidden.Count} {Guid.NewGuid()}";

    [Id(1)]
    public Dictionary<string, object> Boxed { get; set; } = new(StringComparer.OrdinalIgnoreCase);

    [Id(2)]
    public ConcurrentDictionary<string, int> Unordered { get; set; } = [];

    [Id(3)]
    public ImmutableArray<int> Unset { get; set; }

    [Id(4)]
    public Unusual? Self { get; set; }

    [Id(5), JsonIgnore]
    public int Cache { get; set; }

    [Id(6)]
    public IGrainWithStringKey? Grain { get; set; }

    [Id(7)]
    public bool Mail { get; set; } = true;
}

[GenerateSerializer]
internal sealed class WithCallback<T>
{
    [Id(0)]
    public int Loads { get; set; }

    [Id(1)]
    public T? Value { get; set; }

    [Id(2)]
    public bool Mail { get; set; } = true;

    [System.Runtime.Serialization.OnDeserialized]
    private void CountLoad(System.Runtime.Serialization.StreamingContext context) => Loads++;
}

internal sealed record Populated(string Name)
{
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Populate)]
    public int Count { get; set; } = 7;
}

[GenerateSerializer]
internal sealed class Summed
{
    [Id(0)]
    private int total;

    [Id(1)]
    private bool isDirty;

    [Id(2)]
    public List<int> Items { get; set; } = [];

    public (int Total, bool IsDirty) Describe() => (total, isDirty);

    public void Add(int item, bool marksDirty)
    {
        Items.Add(item);
        total += item;
        isDirty = marksDirty;
    }

    [System.Runtime.Serialization.OnDeserialized]
    private void Rebuild(System.Runtime.Serialization.StreamingContext context) => total += Items.Sum();
}

[GenerateSerializer]
internal sealed class Guarded
{
    [Id(0)]
    private string? name;

    public string? Name { get => name; set => name = value ?? throw new ArgumentNullException(nameof(value)); }
}

[GenerateSerializer]
internal sealed class Secretive
{
    [Id(0)]
    private int count;

    public int Add() => ++count;
}

[GenerateSerializer]
internal sealed record Chirp([property: Id(0)] string Text)
{
    [Id(1)]
    public Guid Id { get; } = Guid.NewGuid();
}

internal sealed class Unsettable
{
    public Guid Id { get; } = Guid.NewGuid();
}

[GenerateSerializer]
internal sealed class Confidential
{
    [Id(0), JsonConverter(typeof(Reversing))]
    public string? Pin { get; set; }

    [Id(1)]
    public ReadOnlyMemory<byte> Salt { get; set; }

    /// <summary>Stands for encryption. It also trims, so it does not preserve every value.</summary>
    internal sealed class Reversing : JsonConverter<string>
    {
        public override void WriteJson(JsonWriter writer, string? value, JsonSerializer serializer) =>
            writer.WriteValue(string.Concat(value!.Trim().Reverse()));

        public override string ReadJson(JsonReader reader, Type type, string? existing, bool hasExisting, JsonSerializer serializer) =>
            string.Concat(((string)reader.Value!).Reverse());
    }
}
