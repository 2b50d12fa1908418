using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams;
using MultiDc.Server.Basics;
using MultiDc.SignalR;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.Hosting;

/// <summary>Fills messages with random values. All messages of one instance share a few buffers.</summary>
internal sealed class RandomMessages(int seed)
{
    private const int MaxDepth = 4;
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, Member[]> Members = [];
    private static readonly ConcurrentDictionary<Type, Type[]> Subtypes = [];

    private readonly Random random = new(seed);
    private readonly byte[][] buffers = [[], [1], [0, 255, 7]];

    /// <summary>The assemblies that declare messages.</summary>
    public static Assembly[] Product { get; } =
    [
        typeof(IMultiDcClient).Assembly, typeof(SiloCredential).Assembly,
        typeof(GlobalGrainException).Assembly, typeof(MultiDcStreamException).Assembly, typeof(BackplaneOverloadedException).Assembly,
    ];

    /// <summary>All serializable types, and the types that Orleans generates for the arguments of calls.</summary>
    public static Type[] Types { get; } =
    [
        .. Product.SelectMany(static assembly => assembly.GetTypes())
            .Where(static type => IsGenerated(type) || IsCall(type))
            .Where(static type => !type.IsAbstract)
            // References to streams need a running host to be deserialized. The streams' ReferenceTests send them.
            .Where(static type => type.Name is not ("DurableStream`1" or "DurableHandle`1"))
            .OrderBy(static type => type.FullName, StringComparer.Ordinal),
    ];

    /// <summary>The content as text, because records compare buffers and lists by reference.</summary>
    public static string Describe(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        ReadOnlyMemory<byte> bytes => $"0x{Convert.ToHexString(bytes.Span)}",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
        _ when IsComposite(value.GetType()) =>
            $"{value.GetType().Name}({string.Join(", ", MembersOf(value.GetType()).Select(member => Describe(member.Get(value))))})",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    public object? Create(Type type, int depth = 0)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return random.Next(4) == 0 ? null : Create(underlying, depth);
        }

        if (CreateSimple(type) is { } simple)
        {
            return simple;
        }

        // The relay of global grains carries an application's call and request context. MultiDc's own calls stand in for the former.
        if (type == typeof(IInvokable))
        {
            return Create(OneOf(Array.FindAll(Types, IsCall)), depth);
        }

        if (type == typeof(object))
        {
            return Create(OneOf([typeof(string), typeof(int), typeof(byte[])]), depth);
        }

        if (!IsComposite(type))
        {
            return CreateCollection(type, depth);
        }

        if (!type.IsSealed && depth > 0)
        {
            type = OneOf(Subtypes.GetOrAdd(type, static parent => Array.FindAll(Types, parent.IsAssignableFrom)));
        }

        var message = RuntimeHelpers.GetUninitializedObject(type);
        foreach (var member in MembersOf(type))
        {
            var mayBeAbsent = member.Info is { Type.IsValueType: false, ReadState: NullabilityState.Nullable };
            var isAbsent = mayBeAbsent && (depth >= MaxDepth || random.Next(4) == 0);
            member.Set(message, isAbsent ? null : Create(member.Info.Type, depth + 1));
        }

        return message;
    }

    private static bool IsGenerated(Type type) => type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false);

    private static bool IsCall(Type type) => type.Name.StartsWith("Invokable_", StringComparison.Ordinal);

    private static bool IsComposite(Type type) =>
        (Product.Contains(type.Assembly) && !type.IsEnum && !type.IsArray) || type.Name == typeof(KeyValuePair<,>).Name
        || type.IsAssignableTo(typeof(ITuple));

    private static Member[] MembersOf(Type type) => Members.GetOrAdd(type, static owner => [.. FindMembers(owner).Select(Member.Of)]);

    private static IEnumerable<MemberInfo> FindMembers(Type type)
    {
        if (IsCall(type))
        {
            return type.GetFields(Own).Where(static field => field.IsPublic && field.FieldType != typeof(CancellationToken));
        }

        if (!IsGenerated(type))
        {
            return type.GetFields(Own);
        }

        var own = type.GetMembers(Own).Where(static member => member.IsDefined(typeof(IdAttribute)))
            .Select(member => type.GetField($"<{member.Name}>k__BackingField", Own) ?? member);
        return Product.Contains(type.BaseType!.Assembly) ? own.Concat(FindMembers(type.BaseType)) : own;
    }

    private T OneOf<T>(T[] choices) => choices[random.Next(choices.Length)];

    private object? CreateSimple(Type type) => type switch
    {
        { IsEnum: true } => OneOf(Enum.GetValues(type).Cast<object>().ToArray()),
        { IsPrimitive: true } => Convert.ChangeType(OneOf([0, 1, 200]), type, CultureInfo.InvariantCulture),
        _ when type == typeof(string) => OneOf(["east", "west", "orders"]),
        _ when type == typeof(byte[]) => OneOf(buffers),
        _ when type == typeof(ReadOnlyMemory<byte>) =>
            OneOf<ReadOnlyMemory<byte>>([default, buffers[0], buffers[1], buffers[2], buffers[2].AsMemory(1), new byte[] { 9 }]),
        _ when type == typeof(TimeSpan) => TimeSpan.FromTicks(random.Next()),
        _ when type == typeof(DateTimeOffset) => DateTimeOffset.FromUnixTimeSeconds(random.Next()),
        _ when type == typeof(Guid) => new Guid(random.Next(), 1, 2, new byte[8]),
        _ when type == typeof(SiloAddress) => SiloAddress.New(IPAddress.Loopback, 1, random.Next()),
        _ when type == typeof(GrainId) => GrainId.Create("replica", OneOf(["a", "b"])),
        _ when type == typeof(GrainInterfaceType) => GrainInterfaceType.Create(OneOf(["cart", "stock"])),
        _ => null,
    };

    private object CreateCollection(Type type, int depth)
    {
        var sequence = type.GetInterfaces().FirstOrDefault(static one => one.Name == typeof(IEnumerable<>).Name)
            ?? throw new NotSupportedException($"Add {type} to {nameof(CreateSimple)}.");
        var element = sequence.GenericTypeArguments[0];
        var isDictionary = type.GenericTypeArguments.Length == 2;
        var maxCount = isDictionary ? 1 : 3;
        var items = Array.CreateInstance(element, depth >= MaxDepth ? 0 : random.Next(maxCount + 1));
        for (var i = 0; i < items.Length; i++)
        {
            items.SetValue(Create(element, depth + 1), i);
        }

        if (type.IsInstanceOfType(items))
        {
            return items;
        }

        return type.Name == typeof(ImmutableArray<>).Name
            ? typeof(ImmutableCollectionsMarshal).GetMethod("AsImmutableArray")!.MakeGenericMethod(element).Invoke(null, [items])!
            : Activator.CreateInstance(type, [items])!;
    }

    private sealed record Member(NullabilityInfo Info, Func<object?, object?> Get, Action<object?, object?> Set)
    {
        public static Member Of(MemberInfo member) => member switch
        {
            FieldInfo field => new(new NullabilityInfoContext().Create(field), field.GetValue, field.SetValue),
            PropertyInfo property => new(new NullabilityInfoContext().Create(property), property.GetValue, property.SetValue),
            _ => throw new NotSupportedException(member.Name),
        };
    }
}
