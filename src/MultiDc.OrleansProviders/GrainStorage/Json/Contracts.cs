using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Describes how Newtonsoft.Json treats a type under Orleans' settings.</summary>
internal static class Contracts
{
    private static readonly DefaultContractResolver Resolver = new();

    public static JsonContract Of(Type type) => Resolver.ResolveContract(type);

    public static JsonConverter? ConverterOf(Type type, JsonSerializerSettings settings) =>
        Of(type).Converter ?? settings.Converters.FirstOrDefault(converter => converter.CanConvert(type));

    public static bool NeedsArguments(JsonObjectContract contract) =>
        contract.OverrideCreator is not null || contract.DefaultCreator is null;

    /// <summary>Reads something from a new instance, which has the type's initial values. Null if that is not possible.</summary>
    public static object? FromNewInstance(JsonObjectContract contract, Func<object, object?> read)
    {
        try
        {
            Type[] parameters = [.. contract.CreatorParameters.Select(static parameter => parameter.PropertyType!)];
            var instance = NeedsArguments(contract)
                ? contract.CreatedType.GetConstructor(ObjectFields.Declared, parameters)?.Invoke(new object?[parameters.Length])
                : contract.DefaultCreator!();
            return instance is null ? null : read(instance);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A constructor may reject empty arguments. If its initial values matter, the check of each write reports them.
            return null;
        }
    }
}
