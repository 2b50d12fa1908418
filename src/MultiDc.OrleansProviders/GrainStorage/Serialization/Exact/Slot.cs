using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>What is declared about the place of a value.</summary>
internal readonly record struct Slot(Type Type, JsonConverter? Converter = null, JsonConverter? ItemConverter = null)
{
    public Type PlainType => Nullable.GetUnderlyingType(Type) ?? Type;

    public static Slot Of(JsonProperty property, TypeShape owner) =>
        new(property.PropertyType!, property.Converter ?? ItemConverterOf(owner), property.ItemConverter);

    public static Slot Of(StateMember member, TypeShape owner) => member.Property is { } property ? Of(property, owner) : new(member.Type);

    public Slot ForItemsOf(TypeShape shape) => new(shape.Collection!.ValueType, ItemConverter ?? ItemConverterOf(shape));

    private static JsonConverter? ItemConverterOf(TypeShape shape) => (shape.Contract as JsonContainerContract)?.ItemConverter;
}
