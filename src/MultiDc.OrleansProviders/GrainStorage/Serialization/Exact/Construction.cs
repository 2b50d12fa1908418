using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Creates the objects of an exact copy.</summary>
internal static class Construction
{
    public static ConstructorInfo? ParameterlessOf(Type type) => type.GetConstructor(ObjectFields.Declared, Type.EmptyTypes);

    /// <summary>The constructor that Newtonsoft.Json would call.</summary>
    public static ConstructorInfo ConstructorOf(JsonObjectContract contract) =>
        contract.CreatedType.GetConstructor(ObjectFields.Declared, [.. contract.CreatorParameters.Select(static one => one.PropertyType!)])
        ?? throw UnstorableValueException.Of(contract.CreatedType);

    /// <summary>An object for which no constructor has run. A finalizer would not expect that, so such a type is refused.</summary>
    public static object Allocate(Type type)
    {
        if (type.GetMethod("Finalize", BindingFlags.Instance | BindingFlags.NonPublic, [])?.DeclaringType != typeof(object))
        {
            throw UnstorableValueException.Of(type);
        }

        return RuntimeHelpers.GetUninitializedObject(type);
    }
}
