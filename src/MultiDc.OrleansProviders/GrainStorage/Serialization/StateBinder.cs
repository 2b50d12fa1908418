using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>Resolves the type names in one stored state. It permits what Orleans permits, and what the state declares.</summary>
internal sealed class StateBinder(StateTypes types, Type state) : ISerializationBinder
{
    // Ordinary JSON creates such values without naming their type. An exact copy has to tell them apart.
    private static readonly Dictionary<string, Type> BuiltIn = Scalars.Types.Concat(Surrogates.OfJson.Select(static one => one.Type))
        .Append(typeof(Uri)).ToDictionary(static type => $"#{type.Name}");

    private static readonly Dictionary<Type, string> BuiltInNames = BuiltIn.ToDictionary(static one => one.Value, static one => one.Key);

    // A permitted subclass, such as an event of a journal, declares members too.
    private readonly HashSet<Type> declaring = [state];

    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        (assemblyName, typeName) = (null, types.NameOf(serializedType));

    public Type BindToType(string? assemblyName, string typeName) => Require(types.Resolve(assemblyName, typeName));

    public string NameOf(Type type) => BuiltInNames.GetValueOrDefault(type) ?? types.NameOf(type);

    public bool CanName(Type type) =>
        BuiltInNames.ContainsKey(type) || (Contracts.TryGet(() => types.Resolve(types.NameOf(type))) is NamedType named && Admit(named));

    /// <summary>The type of a value in an exact copy, for a place of the declared type.</summary>
    public Type TypeOf(string name, Type declared)
    {
        if (name == NameOf(declared) && !types.IsDenied(declared))
        {
            return declared;
        }

        var type = BuiltIn.GetValueOrDefault(name) ?? Require(types.Resolve(name));
        return type.IsAssignableTo(declared)
            ? type
            : throw new JsonSerializationException($"The stored type {TypeNames.Short(type)} is not a {TypeNames.Short(declared)}.");
    }

    private Type Require(NamedType named) => Admit(named) ? named.Type : throw new JsonSerializationException(
        $"The type {named.Type} is not permitted in a state of type {TypeNames.Short(state)}. "
        + "If you trust it, mark it with [GenerateSerializer], or permit it with TypeManifestOptions.AddAllowedType.");

    private bool Admit(NamedType named)
    {
        if (!named.IsPermitted && !IsDeclared(named.Type))
        {
            return false;
        }

        declaring.Add(named.Type);
        return true;
    }

    private bool IsDeclared(Type type)
    {
        if (declaring.Any(one => (one == state || !Platform.Owns(one)) && types.DeclaredBy(one).Contains(type)))
        {
            return true;
        }

        // A member of type IList<Line> holds a List<Line> or a Line[].
        if (type.IsArray)
        {
            return IsDeclaredOrPermitted(type.GetElementType()!);
        }

        return type.IsConstructedGenericType && !types.IsDenied(type) && types.IsPermittedByOrleans(type.GetGenericTypeDefinition())
            && Array.TrueForAll(type.GenericTypeArguments, IsDeclaredOrPermitted);
    }

    private bool IsDeclaredOrPermitted(Type type) => IsDeclared(type) || types.IsPermittedByOrleans(type);
}
