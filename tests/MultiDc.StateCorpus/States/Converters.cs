using System.ComponentModel;
using System.Globalization;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace MultiDc.StateCorpus.States.Generated;

[GenerateSerializer]
public sealed class Converted
{
    [Id(0), JsonConverter(typeof(StringEnumConverter))] public DayOfWeek Day { get; set; }

    [Id(1), JsonConverter(typeof(UnixDateTimeConverter))] public DateTime At { get; set; }

    [Id(2), JsonProperty("old")] public int Renamed { get; set; }
}

[GenerateSerializer, TypeConverter(typeof(SkuConverter))]
public sealed record Sku(string Code);

public sealed class SkuConverter : System.ComponentModel.TypeConverter
{
    public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) => sourceType == typeof(string);

    public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) => new Sku((string)value);

    public override object ConvertTo(ITypeDescriptorContext? context, CultureInfo? culture, object? value, Type destinationType) =>
        ((Sku)value!).Code;
}

public sealed class Foreign
{
    private int number;

    public static Foreign Of(int number) => new() { number = number };

    public int Reveal() => number;
}

[GenerateSerializer]
public record struct ForeignSurrogate(int Number);

[RegisterConverter]
public sealed class ForeignConverter : IConverter<Foreign, ForeignSurrogate>
{
    public Foreign ConvertFromSurrogate(in ForeignSurrogate surrogate) => Foreign.Of(surrogate.Number);

    public ForeignSurrogate ConvertToSurrogate(in Foreign value) => new(value.Reveal());
}

[GenerateSerializer]
public sealed class Customized
{
    [JsonConstructor]
    private Customized(string name) => Name = name;

    [Id(0)] public string Name { get; }

    [Id(1)] public string? Draft { get; set; }

    [Id(2), JsonExtensionData] public Dictionary<string, object> Others { get; } = [];

    public static Customized Named(string name) => new(name);

    public bool ShouldSerializeDraft() => false;
}
