using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains;
using Orleans.Serialization;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Session;
using Orleans.Serialization.TypeSystem;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>
/// Reads events that name a type which Orleans cannot find. A type has moved if exactly one type of the application has its name, apart
/// from the namespace and the assembly, or exactly one that fits the subscription. Any other type fails the read, unless it is only in a
/// member that the reader skips.
/// </summary>
internal sealed class MovedTypes : ITypeConverter
{
    private readonly ConcurrentDictionary<string, byte[]> missing = new();
    private readonly Type itemType;
    private readonly TypeConverter orleans;
    private readonly Dictionary<string, Type> aliases;
    private readonly ILookup<string, Type> byName;

    /// <param name="services">The services of the silo or client.</param>
    /// <param name="itemType">The type of the subscription.</param>
    public MovedTypes(IServiceProvider services, Type itemType)
    {
        this.itemType = itemType;
        var manifest = services.GetRequiredService<IOptions<TypeManifestOptions>>().Value;
        orleans = services.GetRequiredService<TypeConverter>();
        aliases = new(manifest.WellKnownTypeAliases);
        byName = manifest.Serializers.SelectMany(SerializedBy).SelectMany(static type => type.GetInterfaces().Append(type))
            .Select(static type => type.IsGenericType ? type.GetGenericTypeDefinition() : type)
            .Where(static type => type.FullName is not null && GlobalTypes.IsOfApplication(type))
            .Distinct().ToLookup(static type => WithoutNamespace(type.FullName!));
        var names = ActivatorUtilities.CreateInstance<TypeConverter>(services, new List<ITypeConverter> { this });
        Serializer = new(ActivatorUtilities.CreateInstance<SerializerSessionPool>(services, new TypeCodec(names)));
    }

    public Serializer Serializer { get; }

    /// <summary>The name of a type in this payload that an earlier read has not found. Null if there is none.</summary>
    public string? FindMissingIn(byte[] payload) =>
        missing.Where(one => payload.AsSpan().IndexOf(one.Value) >= 0).Select(static one => one.Key).MaxBy(static name => name.Length);

    bool ITypeConverter.TryFormat(Type type, out string formatted)
    {
        formatted = "";
        return false;
    }

    bool ITypeConverter.TryParse(string formatted, out Type type)
    {
        type = Find(RuntimeTypeNameParser.Parse(formatted), hasAssembly: false) ?? typeof(MissingType);
        return true;
    }

    private static IEnumerable<Type> SerializedBy(Type codec) => codec.GetInterfaces()
        .Where(static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IFieldCodec<>))
        .Select(static one => one.GenericTypeArguments[0]);

    // The name of a nested type includes those of its declaring types.
    private static string WithoutNamespace(string fullName) => fullName[(fullName.LastIndexOf('.') + 1)..];

    private static bool Fits(Type candidate, Type expected) => candidate.IsAssignableTo(expected)
        || (expected.IsGenericType && expected.GetGenericTypeDefinition() == candidate)
        || expected.GenericTypeArguments.Append(expected.GetElementType()).Any(part => part is not null && Fits(candidate, part));

    private Type? Find(TypeSpec spec, bool hasAssembly) => FindExactly(spec.Format()) ?? spec switch
    {
        AssemblyQualifiedTypeSpec qualified => Find(qualified.Type, hasAssembly: true),
        ArrayTypeSpec { Dimensions: 1 } array => Find(array.ElementType, hasAssembly)?.MakeArrayType(),
        ArrayTypeSpec array => Find(array.ElementType, hasAssembly)?.MakeArrayType(array.Dimensions),
        ConstructedGenericTypeSpec generic => FindGeneric(generic, hasAssembly),
        _ => FindMoved(spec.Format(), hasAssembly),
    };

    private Type? FindExactly(string name)
    {
        try
        {
            return orleans.TryParse(name, out var type) ? type : aliases.GetValueOrDefault(name);
        }
        catch (TypeLoadException)
        {
            // Its assembly is missing.
            return aliases.GetValueOrDefault(name);
        }
    }

    private Type? FindGeneric(ConstructedGenericTypeSpec generic, bool hasAssembly)
    {
        Type[] arguments = [.. generic.Arguments.Select(one => Find(one, hasAssembly: false)).OfType<Type>()];
        var definition = Find(generic.UnconstructedType, hasAssembly);
        return arguments.Length == generic.Arguments.Length ? definition?.MakeGenericType(arguments) : null;
    }

    // A name without an assembly is an alias. It has no namespace, so "v1.Order" is not "v2.Order".
    private Type? FindMoved(string name, bool hasAssembly)
    {
        var namesakes = byName[WithoutNamespace(name)].ToList();
        if (namesakes.Count > 1)
        {
            namesakes.RemoveAll(one => !Fits(one, itemType));
        }

        if (hasAssembly && namesakes is [var only])
        {
            return only;
        }

        missing.TryAdd(name, Encoding.UTF8.GetBytes(name));
        return null;
    }

    /// <summary>Orleans has no codec for it, and an external serializer cannot create it.</summary>
    internal sealed class MissingType
    {
        public MissingType() => throw new TypeLoadException("The event names a type that this process lacks.");
    }
}
