using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.Grains;

namespace MultiDc.Server.Tests.Access;

/// <summary>A call to one of MultiDc's grains in which one field is too large. Reflection finds them all, including future ones.</summary>
/// <param name="Method">The method.</param>
/// <param name="Path">The way from the method to the field.</param>
/// <param name="Field">The field alone. Several paths can lead to it.</param>
/// <param name="CreateArguments">Creates the arguments, with about so many bytes in the field.</param>
internal sealed record OversizedCall(MethodInfo Method, string Path, string Field, Func<int, object?[]> CreateArguments)
{
    private const int BytesOfItem = 32;
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Type[] OwnTypes = typeof(IReplicaGrain).Assembly.GetTypes();
    private static readonly Type[] OfFixedSize = [typeof(TimeSpan), typeof(DateTimeOffset), typeof(Guid)];

    public static IEnumerable<OversizedCall> All =>
        from method in OwnTypes.Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IGrain)))
            .SelectMany(static type => type.GetMethods())
        from parameter in method.GetParameters()
        let name = $"{method.DeclaringType!.Name}.{method.Name}({parameter.Name})"
        from value in Inflate(parameter.ParameterType, name, [])
        select new OversizedCall(method, name + value.Path, value.Field, bytes =>
            [.. method.GetParameters().Select(one => one.Position == parameter.Position ? value.Create(bytes) : null)]);

    private static IEnumerable<Inflated> Inflate(Type type, string field, Type[] within)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return type switch
        {
            _ when type.IsPrimitive || type.IsEnum || OfFixedSize.Contains(type) => [],
            _ when type == typeof(string) => [new("", field, static bytes => new string('x', bytes))],
            _ when type == typeof(byte[]) => [new("", field, static bytes => new byte[bytes])],
            _ when type == typeof(ReadOnlyMemory<byte>) => [new("", field, static bytes => new ReadOnlyMemory<byte>(new byte[bytes]))],
            _ when type == typeof(OptionalBytes) => [new("", field, static bytes => new OptionalBytes(new byte[bytes]))],
            { IsArray: true } => InflateList(type.GetElementType()!, static items => items, field, within),
            { IsGenericType: true } when type.GetGenericTypeDefinition() == typeof(ImmutableArray<>) => InflateList(
                type.GenericTypeArguments[0], items => Activator.CreateInstance(type, Declared, null, [items], null)!, field, within),
            _ when OwnTypes.Contains(type) => InflateObject(type, within),
            _ => throw new NotSupportedException($"{field} has the type {type}. Teach this class and RequestLimits how it can grow"),
        };
    }

    private static IEnumerable<Inflated> InflateList(Type item, Func<Array, object> wrap, string field, Type[] within) =>
        Inflate(item, $"{field}[0]", within).Select(inner => new Inflated($"[0]{inner.Path}", inner.Field, bytes =>
        {
            var items = Array.CreateInstance(item, 1);
            items.SetValue(inner.Create(bytes), 0);
            return wrap(items);
        })).Prepend(new("", field, bytes => wrap(Array.CreateInstance(item, bytes / BytesOfItem))));

    // A batch within a batch is rejected whatever it contains.
    private static IEnumerable<Inflated> InflateObject(Type declared, Type[] within) =>
        from type in OwnTypes.Except(within)
        where type.IsAssignableTo(declared) && !type.IsAbstract && type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false)
        from field in FieldsOf(type)
        let name = field.Name.TrimStart('<').Split('>')[0]
        from inner in Inflate(field.FieldType, $"{field.DeclaringType!.Name}.{name}", [.. within, type])
        select new Inflated($".{type.Name}:{name}{inner.Path}", inner.Field, bytes =>
        {
            var value = RuntimeHelpers.GetUninitializedObject(type);
            field.SetValue(value, inner.Create(bytes));
            return value;
        });

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? []
        : type.GetFields(Declared).Where(static field => !field.IsDefined(typeof(NonSerializedAttribute))).Concat(FieldsOf(type.BaseType));

    private sealed record Inflated(string Path, string Field, Func<int, object> Create);
}
