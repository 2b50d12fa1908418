using System.Collections;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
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

    public static JsonProperty? ParameterFor(JsonObjectContract contract, JsonProperty property) =>
        contract.CreatorParameters.GetClosestMatchProperty(property.PropertyName!)
        ?? contract.CreatorParameters.GetClosestMatchProperty(property.UnderlyingName!);

    public static void Run(IList<SerializationCallback> callbacks, object target, JsonSerializerSettings settings)
    {
        foreach (var callback in callbacks)
        {
            callback(target, settings.Context);
        }
    }

    /// <summary>Reads something from a new instance, which has the type's initial values. Null if that is not possible.</summary>
    public static object? FromNewInstance(JsonObjectContract contract, Func<object, object?> read) =>
        TryGet(() => Construct(contract, static _ => null) is { } instance ? read(instance) : null);

    /// <summary>
    /// A new instance whose constructor got similar arguments as that of the model. Null if that is not possible. A constructor may adopt
    /// what it is given, so it gets empty collections, and other objects only if <paramref name="sharesObjects"/> allows that.
    /// </summary>
    public static object? ConstructLike(JsonObjectContract contract, object model, bool sharesObjects) =>
        TryGet(() => Construct(contract, parameter =>
        {
            var value = contract.Properties.GetClosestMatchProperty(parameter.PropertyName!)?.ValueProvider?.GetValue(model);
            return value switch
            {
                null or ValueType or string => value,
                object[] items => Array.CreateInstanceFromArrayType(items.GetType(), 0),
                IEnumerable when Of(value.GetType()).DefaultCreator is { } create && Collections.IsMutable(value) => create(),
                _ => sharesObjects ? value : null,
            };
        }));

    /// <summary>
    /// Runs code of the application that may not support this call, such as a getter of an empty object. Null if it throws.
    /// </summary>
    public static object? TryGet(Func<object?> get)
    {
        try
        {
            return get();
        }
        catch (Exception exception) when (StateTooLargeException.AllowsAnotherAttempt(exception))
        {
            // If its result matters, the check of each write reports that.
            return null;
        }
    }

    private static object? Construct(JsonObjectContract contract, Func<JsonProperty, object?> argumentFor)
    {
        if (!NeedsArguments(contract))
        {
            return contract.DefaultCreator!();
        }

        Type[] types = [.. contract.CreatorParameters.Select(static parameter => parameter.PropertyType!)];
        var constructor = contract.CreatedType.GetConstructor(ObjectFields.Declared, types);
        return constructor?.Invoke([.. contract.CreatorParameters.Select(argumentFor)]);
    }
}
