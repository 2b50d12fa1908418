using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>Knows which types Orleans permits in stored data, and which types each class declares.</summary>
internal sealed partial class StateTypes(IServiceProvider services, TypeShapes shapes)
{
    // Stored data can spell one type in many ways.
    private const int MaxCachedNames = 10_000;

    // A generic class can declare ever larger instances of itself.
    private const int MaxGenericDepth = 8;

    private readonly ISerializationBinder configured = shapes.Settings.SerializationBinder ?? new DefaultSerializationBinder();
    private readonly TypeResolver resolver = services.GetRequiredService<TypeResolver>();
    private readonly ITypeFilter[] typeFilters = [.. services.GetServices<ITypeFilter>()];
    private readonly ITypeNameFilter[] nameFilters = [.. services.GetServices<ITypeNameFilter>()];
    private readonly ConcurrentDictionary<(string? Assembly, string Type), NamedType> resolved = new();
    private readonly ConcurrentDictionary<Type, HashSet<Type>> declared = new();
    private readonly ConcurrentDictionary<Type, string> names = new();
    private readonly ConcurrentDictionary<Type, bool> denied = new();

    public StateBinder BinderFor(Type state) => new(this, state);

    /// <summary>The name that JSON stores, without the version of any assembly.</summary>
    public string NameOf(Type type) => names.GetOrAdd(
        type,
        static (one, binder) =>
        {
            binder.BindToName(one, out var assembly, out var name);
            var qualified = AssemblyDetails().Replace(assembly is null ? name! : $"{name}, {assembly}", "");
            qualified = AssemblyOfConcurrentDictionary().Replace(qualified, ", System.Collections.Concurrent");
            return MovedType().Replace(qualified, WithFormerAssembly);
        },
        configured);

    public NamedType Resolve(string qualifiedName)
    {
        var comma = qualifiedName.LastIndexOf(',');
        return comma > qualifiedName.LastIndexOf(']')
            ? Resolve(qualifiedName[(comma + 1)..].Trim(), qualifiedName[..comma])
            : Resolve(null, qualifiedName);
    }

    public NamedType Resolve(string? assembly, string name)
    {
        if (resolved.TryGetValue((assembly, name), out var known))
        {
            return known;
        }

        NamedType named;
        try
        {
            named = new(configured.BindToType(assembly, name), IsPermitted: true);
        }
        catch (JsonSerializationException) when (configured.GetType() == typeof(OrleansJsonSerializationBinder))
        {
            // A binder of the application has the last word, but Orleans' own only lacks the declared types.
            if (!resolver.TryResolveType(assembly is null ? name : $"{name},{assembly}", out var type))
            {
                throw;
            }

            named = new(type, IsPermitted: false);
        }

        if (resolved.Count < MaxCachedNames)
        {
            resolved[(assembly, name)] = named;
        }

        return named;
    }

    public bool IsPermittedByOrleans(Type type) => Contracts.TryGet(() => Resolve(NameOf(type))) is NamedType { IsPermitted: true };

    /// <summary>The type itself, the declared types of its members, those of their members, and so on.</summary>
    public HashSet<Type> DeclaredBy(Type type) => declared.GetOrAdd(type, static (one, self) => self.FindDeclared(one), this);

    /// <summary>True if a filter of the application forbids the type, which no declaration overrides.</summary>
    public bool IsDenied(Type type) => denied.GetOrAdd(type, static (one, self) => self.FindIsDenied(one), this);

    private static int DepthOf(Type type) =>
        1 + (type.HasElementType ? DepthOf(type.GetElementType()!) : type.GenericTypeArguments.Select(DepthOf).DefaultIfEmpty().Max());

    [GeneratedRegex(@", (Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();

    // .NET 11 has moved this class, and silos on .NET 10 find it only in its former assembly. The group "open" balances its brackets.
    [GeneratedRegex(
        @"(?<=\.ConcurrentDictionary`2(?(open)(?!))((?<-open>\[)|(?<open>\])|(?(open)[^\[\]]|(?!)))*), System\.Private\.CoreLib")]
    private static partial Regex AssemblyOfConcurrentDictionary();

    // The types of MultiDc.Client whose namespace is not MultiDc.Client, or arrays of them.
    [GeneratedRegex(@"(?<type>(?<![\w.])MultiDc\.(?!Client\.)[\w.+]+(\[,*\])*), MultiDc\.Client(?![\w.])")]
    private static partial Regex MovedType();

    // During a rolling upgrade, silos of 0.6.0 find these types only in the assemblies that they have there.
    private static string WithFormerAssembly(Match moved)
    {
        var type = moved.Groups["type"].Value;
        var isOfRouting = type.StartsWith($"{FormerAssemblies.Routing}.", StringComparison.Ordinal);
        return $"{type}, {(isOfRouting ? FormerAssemblies.Routing : FormerAssemblies.Abstractions)}";
    }

    private HashSet<Type> FindDeclared(Type root)
    {
        HashSet<Type> found = [];
        Stack<Type> open = new([root]);
        while (open.TryPop(out var type))
        {
            if (type is { IsByRefLike: false, IsPointer: false, IsByRef: false } && !found.Contains(type)
                && DepthOf(type) <= DepthOf(root) + MaxGenericDepth && !IsDenied(type))
            {
                found.Add(type);
                foreach (var part in PartsOf(type))
                {
                    open.Push(part);
                }
            }
        }

        return found;
    }

    private bool FindIsDenied(Type type)
    {
        var name = (type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName!;
        return Array.Exists(typeFilters, filter => filter.IsTypeAllowed(type) == false)
            || Array.Exists(nameFilters, filter => filter.IsTypeNameAllowed(name, type.Assembly.GetName().Name!) == false)
            || Array.Exists(type.GenericTypeArguments, IsDenied) || (type.HasElementType && IsDenied(type.GetElementType()!));
    }

    private List<Type> PartsOf(Type type)
    {
        List<Type> parts = [.. type.GenericTypeArguments];
        if (Contracts.TryGet(() => shapes.Of(type)) is not TypeShape shape)
        {
            return parts;
        }

        if (shape.Collection is { } collection)
        {
            parts.AddRange(collection.ValueType, collection.KeyType ?? collection.ValueType);
        }

        parts.AddRange(shape.Members.Where(IsStored).Select(static member => member.Type));
        if (shape.IsUnion)
        {
            parts.AddRange(type.GetConstructors().SelectMany(static one => one.GetParameters()).Select(static one => one.ParameterType));
        }

        parts.AddRange(SubclassesDeclaredBy(shape)
            .Select(one => one.IsGenericTypeDefinition ? Contracts.TryGet(() => one.MakeGenericType(type.GenericTypeArguments)) : one)
            .OfType<Type>().Where(type.IsAssignableFrom));
        return parts;
    }

    // No other assembly can add to the cases of a closed class or of an F# union.
    private static Type[] SubclassesDeclaredBy(TypeShape shape) =>
        shape.Contract.InternalConverter is Newtonsoft.Json.Converters.DiscriminatedUnionConverter
            ? shape.Type.GetNestedTypes(BindingFlags.Public | BindingFlags.NonPublic)
            : shape.Type.GetCustomAttribute<IsClosedTypeAttribute>(inherit: false)?.DerivedTypes ?? [];

    private bool IsStored(StateMember member) =>
        member.Role == MemberRole.Data || ((member.Property ?? member.Storage) is not null && !shapes.IsResourceIn(member, member.Type));
}

/// <summary>The type that a stored name stands for, and whether the silo's settings permit it in any state.</summary>
internal sealed record NamedType(Type Type, bool IsPermitted);
