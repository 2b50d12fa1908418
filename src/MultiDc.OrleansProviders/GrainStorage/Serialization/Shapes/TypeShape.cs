using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MultiDc.OrleansProviders.GrainStorage.Json;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>What the content of a value consists of.</summary>
internal enum ShapeKind
{
    /// <summary>Its fields. This is the default for a type about which nothing else is known.</summary>
    Object,
    Scalar,
    Surrogate,
    Collection,

    /// <summary>A type that .NET or Orleans converts as a whole, such as a grain reference or an exception.</summary>
    Converted,
}

/// <summary>Who has chosen the way in which Newtonsoft.Json converts a type.</summary>
internal enum Conversion
{
    None,
    Library,

    /// <summary>The conversion may round, encrypt or omit data on purpose, so it is never bypassed.</summary>
    Application,
}

/// <summary>Describes the content of the values of one type.</summary>
internal sealed class TypeShape
{
    public TypeShape(Type type, JsonSerializerSettings settings, Predicate<Type> isResource)
    {
        Type = type;
        Contract = Contracts.Of(type);
        Surrogate = Surrogates.For(type);
        var converter = Contracts.ConverterOf(type, settings) is { CanWrite: true } found ? found : null;
        HasConverter = converter is not null;
        Conversion = FindConversion(converter, settings);
        Kind = FindKind();
        if (Kind == ShapeKind.Collection)
        {
            Collection = new(type);
        }

        if (Kind == ShapeKind.Object || Collection?.StoredType == type || (Kind == ShapeKind.Converted && !HasConverter))
        {
            var finder = new MemberFinder(type, Kind, isResource);
            Members = [.. finder.Members];
            UnstoredFields = [.. finder.UnstoredFields];
            InitializedMembers = [.. Members.Where(one => DependsOnInitializer(one) && !isResource(one.Type))];
            if (type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false))
            {
                UnmarkedMembers = [.. Members.Where(one => IsUnmarked(one) && !isResource(one.Type))];
            }
        }

        if (type.IsDefined(typeof(InlineArrayAttribute)) || type.IsDefined(typeof(UnsafeValueTypeAttribute)))
        {
            InlineItems = typeof(TypeShape).GetMethod(nameof(ItemsIn), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(type, type.GetFields(ObjectFields.Declared)[0].FieldType).CreateDelegate<Func<object, Array>>();
        }

        IsPlatform = Platform.Owns(type);
        IsUnion = type.IsDefined(typeof(UnionAttribute));
        HasReliableEquality = !type.IsGenericType && (Platform.IsDotNet(type) || (IsPlatform && type.IsValueType)) && DefinesEquality(type);
        PrintsItsMembers = Contract is JsonObjectContract
            && (type.IsAssignableTo(typeof(ITuple))
                || type.GetMethod(nameof(ToString), [])?.IsDefined(typeof(CompilerGeneratedAttribute)) == true);
        HasCallback = !IsPlatform && Contract.OnDeserializedCallbacks.Count > 0;
        DeclaresConverter = !IsPlatform
            && (Contract.Converter is not null || Array.Exists(Members, static one => one.IsConverted && !one.Type.IsEnum));
    }

    public Type Type { get; }

    public JsonContract Contract { get; }

    public ShapeKind Kind { get; }

    public Conversion Conversion { get; }

    public bool HasConverter { get; }

    /// <summary>True if an attribute gives it, or a member other than an enum, a converter.</summary>
    public bool DeclaresConverter { get; }

    public bool IsPlatform { get; }

    /// <summary>True for a C# union. Its value is declared as object, and its constructors take the cases.</summary>
    public bool IsUnion { get; }

    /// <summary>An application's <c>Equals</c> is never relied on, because it often compares only an id.</summary>
    public bool HasReliableEquality { get; }

    /// <summary>True for a record or a tuple, whose text includes that of all its members.</summary>
    public bool PrintsItsMembers { get; }

    /// <summary>True if it has an <c>[OnDeserialized]</c> method.</summary>
    public bool HasCallback { get; }

    public Surrogate? Surrogate { get; }

    public CollectionShape? Collection { get; }

    /// <summary>Copies the items of an inline array or a fixed buffer, of which only the first is a field.</summary>
    public Func<object, Array>? InlineItems { get; }

    public StateMember[] Members { get; } = [];

    /// <summary>The same members, ordered so that a difference is reported for a field and not for the property that shows it.</summary>
    public StateMember[] MembersBeforeViews => field ??= [.. Members.OrderBy(static one => one.Role == MemberRole.Filled)];

    public FieldInfo[] UnstoredFields { get; } = [];

    /// <summary>The members that JSON leaves to their initializers. <see cref="InitialFields"/> stores them.</summary>
    public StateMember[] InitializedMembers { get; } = [];

    /// <summary>The fields that the serializer which Orleans has generated for this type leaves out.</summary>
    public StateMember[] UnmarkedMembers { get; } = [];

    /// <summary>The type that is read back. It differs for a library's internal subclass, and for the result of a query.</summary>
    public Type StoredType => field ??= Surrogate?.Type ?? Collection?.StoredType ?? PublicBaseOf(Type);

    /// <summary>The constants of an immutable class, such as <c>Status.Open</c>, which applications compare by reference.</summary>
    public Dictionary<object, string> Constants => field ??= FindConstants();

    private HashSet<string> DeclaredNames => field ??=
    [
        .. ObjectFields.MembersOf(Type).Where(static one => one is FieldInfo or PropertyInfo).Select(static one => one.Name)
            .Concat((Contract as JsonObjectContract)?.Properties.Select(static one => one.PropertyName!) ?? []).Select(MemberNames.KeyOf),
    ];

    /// <summary>True if the class has a member of this stored name, even one that is ignored or computed.</summary>
    public bool Declares(string name) => DeclaredNames.Contains(MemberNames.KeyOf(name));

    public static bool DefinesEquality(Type type) =>
        type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType is { } owner
            && owner != typeof(object) && owner != typeof(ValueType);

    public static Type PublicBaseOf(Type type)
    {
        if (type.IsAssignableTo(typeof(Type)))
        {
            return typeof(Type);
        }

        var visible = type;
        while (Platform.IsDotNet(visible) && !visible.IsArray && !visible.IsPublic && !visible.IsNestedPublic
            && visible.BaseType is { } next)
        {
            visible = next;
        }

        return visible == typeof(object) || visible == typeof(ValueType) || visible == typeof(Enum) ? type : visible;
    }

    private static TItem[] ItemsIn<TBuffer, TItem>(object buffer)
        where TBuffer : struct
    {
        ref var first = ref Unsafe.As<TBuffer, TItem>(ref Unsafe.Unbox<TBuffer>(buffer));
        return MemoryMarshal.CreateSpan(ref first, Unsafe.SizeOf<TBuffer>() / Unsafe.SizeOf<TItem>()).ToArray();
    }

    private static bool IsUnmarked(StateMember member) =>
        member is { Role: MemberRole.Exposed or MemberRole.Private, MayCacheHashCode: false } && !Platform.Owns(member.Owner);

    private bool DependsOnInitializer(StateMember member)
    {
        if (Conversion != Conversion.None || member.Storage is null || member.MayCacheHashCode || Platform.Owns(member.Owner))
        {
            return false;
        }

        if (member.Property is null)
        {
            return true;
        }

        // JSON omits an empty value instead of calling a setter that has code.
        var type = Nullable.GetUnderlyingType(member.Type) ?? member.Type;
        if (member is { IsConverted: false, IsPresent: null } && SetterProbe.For(Type, member.Property) is not null)
        {
            return Scalars.Includes(type) || !type.IsValueType;
        }

        // JSON sets a scalar that has no public setter, and fills an object that it could create.
        return member is { Property.Writable: false, IsArgument: false, IsConverted: false } && !Scalars.Includes(type)
            && (type.IsValueType || Contracts.Of(type).DefaultCreator is null);
    }

    private Conversion FindConversion(JsonConverter? converter, JsonSerializerSettings settings)
    {
        if (converter is not null)
        {
            var owner = converter.GetType();
            var isOurs = owner.Assembly.GetName().Name is "MultiDc.OrleansProviders" or "MultiDc.OrleansStreams";
            return isOurs || Platform.IsOrleans(owner) ? Conversion.Library : Conversion.Application;
        }

        if (Type == typeof(DateTime) && settings.DateTimeZoneHandling != DateTimeZoneHandling.RoundtripKind)
        {
            return Conversion.Application;
        }

        if (Scalars.Includes(Type) || Surrogate is not null)
        {
            return Conversion.None;
        }

        if (Contract is JsonISerializableContract)
        {
            return Platform.Owns(Type) || Type.IsAssignableTo(typeof(Exception)) ? Conversion.Library : Conversion.Application;
        }

        var isDocument = Contract.InternalConverter is not null && Type.Namespace is "System.Xml" or "System.Xml.Linq" or "System.Data";
        return isDocument || Contract is JsonStringContract or JsonPrimitiveContract ? Conversion.Library : Conversion.None;
    }

    private ShapeKind FindKind()
    {
        if (Scalars.Includes(Type))
        {
            return ShapeKind.Scalar;
        }

        if (Surrogate is not null)
        {
            return ShapeKind.Surrogate;
        }

        if (Conversion == Conversion.Library && (HasConverter || Platform.Owns(Type) || Contract is JsonISerializableContract))
        {
            return ShapeKind.Converted;
        }

        var isCollection = Contract is JsonArrayContract or JsonDictionaryContract || CollectionShape.IsPriorityQueue(Type)
            || (Platform.IsDotNet(Type) && Type.IsAssignableTo(typeof(IEnumerable)));
        return isCollection ? ShapeKind.Collection : ShapeKind.Object;
    }

    private Dictionary<object, string> FindConstants()
    {
        var constants = new Dictionary<object, string>(ReferenceEqualityComparer.Instance);
        if (Kind != ShapeKind.Object || Type.IsValueType || IsPlatform || DefinesEquality(Type)
            || ObjectFields.MembersOf(Type).Any(static one => one is FieldInfo { IsInitOnly: false }))
        {
            return constants;
        }

        for (var owner = Type; owner is not null; owner = owner.BaseType)
        {
            foreach (var field in owner.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            {
                if (field.IsInitOnly && field.FieldType.IsAssignableFrom(Type) && field.GetValue(null) is { } constant)
                {
                    constants.TryAdd(constant, field.Name);
                }
            }
        }

        return constants;
    }
}
