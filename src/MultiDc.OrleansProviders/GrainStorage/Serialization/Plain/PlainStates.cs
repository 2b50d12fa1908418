using System.Collections.Concurrent;
using System.Reflection;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;

/// <summary>
/// Recognizes the states that are certain to read back from ordinary JSON, so that a write need not try it. Such a state is a tree of plain
/// classes, collections and scalars, and reading it runs no logic of the application. Whatever these rules do not know is not plain.
/// </summary>
/// <param name="shapes">The shapes of types.</param>
/// <param name="types">The permitted types.</param>
/// <param name="readsBack">Writes an object as a state of its own type, and tells whether the check finds no difference.</param>
internal sealed class PlainStates(TypeShapes shapes, StateTypes types, Predicate<object> readsBack)
{
    private readonly bool hasKnownSettings = AreKnown(shapes.Settings);
    private readonly ConcurrentDictionary<Type, bool> plainTypes = new();

    public bool Includes(object? state, Type type) =>
        hasKnownSettings && JsonConvert.DefaultSettings is null && state is not null
        && plainTypes.GetOrAdd(type, static (one, self) => Contracts.TryGet(() => self.DeclaresOnlyPlainTypes(one)) is true, this)
        && new PlainValues(shapes).IsPlain(state, type);

    // The rules hold for the defaults of Orleans 10. Converters are examined for each type.
    private static bool AreKnown(JsonSerializerSettings settings)
    {
        var known = new JsonSerializerSettings
        {
            TypeNameHandling = TypeNameHandling.All,
            PreserveReferencesHandling = PreserveReferencesHandling.Objects,
            DefaultValueHandling = DefaultValueHandling.Ignore,
            NullValueHandling = NullValueHandling.Ignore,
            ConstructorHandling = ConstructorHandling.AllowNonPublicDefaultConstructor,
            EqualityComparer = ReferenceEqualityComparer.Instance,
            SerializationBinder = settings.SerializationBinder,
            Converters = settings.Converters,
        };
        return settings.SerializationBinder?.GetType() == typeof(OrleansJsonSerializationBinder)
            && typeof(JsonSerializerSettings).GetProperties().Where(static one => !one.IsDefined(typeof(ObsoleteAttribute)))
                .All(setting => Equals(setting.GetValue(settings), setting.GetValue(known)));
    }

    private bool DeclaresOnlyPlainTypes(Type state)
    {
        var permitted = types.DeclaredBy(state);
        HashSet<Type> found = [state];
        Queue<Type> open = new(found);
        while (open.TryDequeue(out var type))
        {
            if (!permitted.Contains(type) || HasConverter(type) || PartsOf(type) is not { } parts)
            {
                return false;
            }

            foreach (var part in parts.Where(found.Add))
            {
                open.Enqueue(part);
            }
        }

        // One instance of each type shows what does not depend on values, such as that its stored name leads back to it.
        return !IsScalar(state)
            && found.Where(static one => !IsScalar(one)).All(one => NewInstanceOf(one) is { } sample && readsBack(sample));
    }

    // A constructor's argument is read as a nullable value, and so with the converter for that.
    private bool HasConverter(Type type) => Contracts.ConverterOf(type, shapes.Settings) is not null
        || (type.IsValueType && PlainScalars.Includes(type)
            && Contracts.ConverterOf(typeof(Nullable<>).MakeGenericType(type), shapes.Settings) is not null);

    // Null if the type is not plain.
    private Type[]? PartsOf(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return [underlying];
        }

        if (PlainScalars.Includes(type))
        {
            return [];
        }

        if (type.IsSZArray)
        {
            return [type.GetElementType()!];
        }

        if (PlainClasses.IsCollection(type))
        {
            var hasKeys = type.GetGenericTypeDefinition() != typeof(List<>);
            return !hasKeys || PlainScalars.IsKey(type.GenericTypeArguments[0]) ? type.GenericTypeArguments : null;
        }

        var shape = shapes.Of(type);
        return PlainClasses.Includes(shape) ? Array.ConvertAll(shape.Members, static one => one.Type) : null;
    }

    private static bool IsScalar(Type type) => PlainScalars.Includes(Nullable.GetUnderlyingType(type) ?? type);

    private static object? NewInstanceOf(Type type)
    {
        if (type.IsArray)
        {
            return Array.CreateInstanceFromArrayType(type, 0);
        }

        return Contracts.Of(type) is JsonObjectContract contract
            ? Contracts.FromNewInstance(contract, static instance => instance)
            : Activator.CreateInstance(type);
    }
}
