using System.Reflection;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>Tells the application's code, whose changes a fingerprint follows, from that of .NET, Orleans and MultiDc.</summary>
/// <param name="own">The assemblies of the grain, the state and the selector.</param>
/// <param name="others">Further assemblies that may derive from the state's types.</param>
internal sealed class ApplicationCode(IReadOnlyCollection<Assembly> own, IEnumerable<Assembly> others)
{
    public const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private static readonly string[] Libraries =
        ["Newtonsoft.Json", "MultiDc.Client", "MultiDc.Orleans", "MultiDc.OrleansProviders", "MultiDc.OrleansStreams", "MultiDc.Server"];

    private readonly Dictionary<Assembly, bool> judged = [];
    private readonly Dictionary<MethodBase, List<Instruction>> bodies = [];
    private readonly Dictionary<MethodBase, HashSet<FieldInfo>> used = [];

    /// <summary>Differs between any two builds, and between two versions of .NET or of this library.</summary>
    public string Build => string.Join(
        ' ', Assemblies.Append(typeof(ApplicationCode).Assembly).Select(static one => $"{one.ManifestModule.ModuleVersionId}")
            .Append($"{Environment.Version}").Order(StringComparer.Ordinal));

    private Assembly[] Assemblies => field ??= [.. own.Concat(others).Distinct().Where(Has)];

    private Type[] Types => field ??= [.. Assemblies.SelectMany(TypesOf)];

    /// <summary>The form of a member without type arguments.</summary>
    public static T DefinitionOf<T>(T member)
        where T : MemberInfo
    {
        if (member is Type type)
        {
            return type.IsConstructedGenericType ? (T)(MemberInfo)type.GetGenericTypeDefinition() : member;
        }

        MemberInfo plain = member is MethodInfo { IsConstructedGenericMethod: true } method ? method.GetGenericMethodDefinition() : member;
        return (T)DefinitionOf(plain.DeclaringType!).GetMemberWithSameMetadataDefinitionAs(plain);
    }

    /// <summary>Reflection returns members in an order that depends on earlier calls.</summary>
    public static IEnumerable<T> InOrder<T>(IEnumerable<T> members)
        where T : MemberInfo => members.OrderBy(static member => member.ToString(), StringComparer.Ordinal);

    public bool Has(Type? type) => type is { HasElementType: false, IsGenericParameter: false } && Has(type.Assembly);

    public bool IsOwn(MemberInfo member) => own.Contains(member.Module.Assembly);

    /// <summary>The types that a stored state can name in place of this one.</summary>
    public IEnumerable<Type> DerivedFrom(Type type)
    {
        // A state holds only the reference to a grain, and none of its code.
        if (type.IsSealed || type.IsAssignableTo(typeof(IAddressable)))
        {
            return [];
        }

        var candidates = Assemblies.Contains(type.Assembly) ? Types : Types.Concat(TypesOf(type.Assembly));
        return InOrder(candidates.Where(one => one.BaseType is { } parent && DefinitionOf(parent) == type
            || (type.IsInterface && Array.Exists(one.GetInterfaces(), implemented => DefinitionOf(implemented) == type))));
    }

    /// <summary>The methods that a virtual call may run instead of this one. It may include overloads.</summary>
    public IEnumerable<MethodInfo> OverridesOf(MethodBase method) =>
        from type in AllDerivedFrom(DefinitionOf(method.DeclaringType!)).Distinct()
        from one in InOrder(type.GetMethods(Declared))
        where one.IsVirtual && one.Name.Split('.')[^1] == method.Name && one.GetParameters().Length == method.GetParameters().Length
        select one;

    /// <summary>The surrogates, codecs and activators that the application has registered with Orleans for a type.</summary>
    public IEnumerable<Type> SerializersOf(Type type) => InOrder(Registered.Where(one => Array.Exists(
        one.GetInterfaces(), implemented => implemented.GenericTypeArguments is [var first, ..] && DefinitionOf(first) == type)));

    public List<Instruction> BodyOf(MethodBase method) =>
        bodies.TryGetValue(method, out var known) ? known : bodies[method] = Instruction.ListOf(method);

    /// <summary>The fields that a method uses, itself or through the application's other methods.</summary>
    public HashSet<FieldInfo> FieldsUsedBy(MethodBase method)
    {
        if (used.TryGetValue(method, out var fields))
        {
            return fields;
        }

        fields = [];
        HashSet<MethodBase> seen = [method];
        var open = new Stack<MethodBase>(seen);
        while (open.TryPop(out var next))
        {
            foreach (var member in BodyOf(next).Select(static one => one.Member).Where(member => Has(member?.DeclaringType)))
            {
                if (member is FieldInfo one)
                {
                    fields.Add(DefinitionOf(one));
                }
                else if (member is MethodInfo called && seen.Add(DefinitionOf(called)))
                {
                    open.Push(DefinitionOf(called));
                }
            }
        }

        return used[method] = fields;
    }

    private Type[] Registered => field ??= Array.FindAll(Types, static type =>
        type.Namespace?.StartsWith("OrleansCodeGen", StringComparison.Ordinal) != true
        && (type.IsDefined(typeof(RegisterConverterAttribute), false) || type.IsDefined(typeof(RegisterSerializerAttribute), false)
            || type.IsDefined(typeof(RegisterActivatorAttribute), false)));

    private static IEnumerable<Type> TypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException partial)
        {
            // No state can have a type that does not load.
            return partial.Types.OfType<Type>();
        }
    }

    private IEnumerable<Type> AllDerivedFrom(Type type) => DerivedFrom(type).SelectMany(one => AllDerivedFrom(one).Prepend(one));

    private bool Has(Assembly assembly)
    {
        if (!judged.TryGetValue(assembly, out var isApplication))
        {
            var isPlatform = Platform.Owns(assembly) || Libraries.Contains(assembly.GetName().Name);
            isApplication = !assembly.IsDynamic && assembly != typeof(object).Assembly && (!isPlatform || own.Contains(assembly));
            judged[assembly] = isApplication;
        }

        return isApplication;
    }
}
