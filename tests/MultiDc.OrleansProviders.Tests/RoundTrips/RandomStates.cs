using System.Collections;
using System.Runtime.CompilerServices;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Generates plain types, and fills them with extreme values. A few of these values do not read back from ordinary JSON.</summary>
internal sealed class RandomStates(Random random)
{
    private static readonly Type[] Keys = [typeof(string), typeof(int), typeof(long), typeof(Guid)];

    private static readonly Type[] Classes =
        [typeof(WithProperties<,>), typeof(WithFields<,>), typeof(WithArguments<,>), typeof(WithInitials<,>), typeof(WithBase<,>)];

    private static readonly string[] Texts =
    [
        "", " ", "null", "NaN", "\0", "\"\\/\n\u2028\u0085", "\uFEFF\uFFFF", "😀", "\uD83D", "\uDE00", "$id", "$type", "$ref", "$values",
        "2026-01-31T12:00:00+02:00", "/Date(99999999999999999)/", "a", "A",
    ];

    private static readonly Dictionary<Type, Func<Random, object>> Scalars = new(
    [
        Of(static r => r.Next(2) == 0), Of(static r => (sbyte)Bits(r)), Of(static r => (byte)Bits(r)), Of(static r => (short)Bits(r)),
        Of(static r => (ushort)Bits(r)), Of(static r => (int)Bits(r)), Of(static r => (uint)Bits(r)), Of(Bits),
        Of(static r => (ulong)Bits(r)), Of(static r => (Mood)Bits(r)), Of(static r => (Wide)Bits(r)),
        Of(static r => r.Next(20) == 0 ? 7.038531E-26f : BitConverter.Int32BitsToSingle((int)Bits(r))),
        Of(static r => BitConverter.Int64BitsToDouble(Bits(r))),
        Of(static r => new decimal((int)Bits(r), (int)Bits(r), (int)Bits(r), r.Next(2) == 0, (byte)r.Next(29))),
        Of(static r => string.Concat(r.GetItems(Texts, r.Next(1, 3)))),
        Of(static r => r.GetItems<byte>([0, 1, 255], r.Next(30))),
        Of(static r => new Guid([.. BitConverter.GetBytes(Bits(r)), .. BitConverter.GetBytes(Bits(r))])),
        Of(static r => new TimeSpan(Bits(r))),
        Of(static r => new DateTime(Ticks(r), (DateTimeKind)r.Next(3))),
        Of(NewOffset), Of(static r => DateOnly.FromDateTime(new(Ticks(r)))), Of(static r => TimeOnly.FromDateTime(new(Ticks(r)))),
    ]);

    private readonly Dictionary<Type, object> earlier = [];

    public static IEnumerable<Type> ScalarTypes => Scalars.Keys;

    public Type NewClass(int depth) => Pick(Classes).MakeGenericType(NewType(depth), NewType(depth));

    public object NewState(Type type)
    {
        earlier.Clear();
        return Create(type);
    }

    private static KeyValuePair<Type, Func<Random, object>> Of<T>(Func<Random, T> create)
        where T : notnull => new(typeof(T), random => create(random));

    private static long Bits(Random random) => random.Next(8) switch
    {
        0 => 0,
        1 => random.GetItems<long>([-1, long.MinValue, long.MaxValue, int.MinValue, int.MaxValue], 1)[0],
        _ => random.NextInt64(long.MinValue, long.MaxValue) >> (random.Next(2) * random.Next(64)),
    };

    private static long Ticks(Random random) =>
        random.GetItems([0, DateTime.MaxValue.Ticks, random.NextInt64(DateTime.MaxValue.Ticks)], 1)[0];

    private static DateTimeOffset NewOffset(Random random)
    {
        var offset = TimeSpan.FromMinutes(random.Next(-840, 841));
        return new(Math.Clamp(Ticks(random), Math.Max(0, offset.Ticks), DateTime.MaxValue.Ticks + Math.Min(0, offset.Ticks)), offset);
    }

    private Type Pick(Type[] types) => types[random.Next(types.Length)];

    private Type NewType(int depth)
    {
        var scalar = Pick([.. Scalars.Keys]);
        return random.Next(depth == 0 ? 3 : 9) switch
        {
            0 => typeof(HashSet<>).MakeGenericType(Pick(Keys)),
            1 when scalar.IsValueType => typeof(Nullable<>).MakeGenericType(scalar),
            1 or 2 => scalar,
            3 => NewType(depth - 1).MakeArrayType(),
            4 => typeof(List<>).MakeGenericType(NewType(depth - 1)),
            5 => typeof(Dictionary<,>).MakeGenericType(Pick(Keys), NewType(depth - 1)),
            _ => NewClass(depth - 1),
        };
    }

    private object? NewValue(Type type)
    {
        var underlying = Nullable.GetUnderlyingType(type);
        if ((underlying is not null || !type.IsValueType) && random.Next(8) == 0)
        {
            return null;
        }

        return earlier.TryGetValue(type, out var shared) && random.Next(20) == 0 ? shared : earlier[type] = Create(underlying ?? type);
    }

    private object Create(Type type)
    {
        if (Scalars.TryGetValue(type, out var create))
        {
            return create(random);
        }

        if (type.IsArray)
        {
            var array = Array.CreateInstanceFromArrayType(type, random.Next(3));
            for (var i = 0; i < array.Length; i++)
            {
                array.SetValue(NewValue(type.GetElementType()!), i);
            }

            return array;
        }

        return type.IsAssignableTo(typeof(IEnumerable)) ? NewCollection(type) : NewObject(type);
    }

    private object NewCollection(Type type)
    {
        var arguments = type.GenericTypeArguments;
        var hasComparer = arguments[0] == typeof(string) && !type.IsAssignableTo(typeof(IList)) && random.Next(10) == 0;
        var collection = Activator.CreateInstance(type, hasComparer ? [StringComparer.OrdinalIgnoreCase] : [])!;
        for (var count = random.Next(3); count > 0; count--)
        {
            if (collection is IDictionary dictionary)
            {
                dictionary[Create(arguments[0])] = NewValue(arguments[1]);
            }
            else
            {
                type.GetMethod(nameof(IList.Add))!.Invoke(collection, [NewValue(arguments[0])]);
            }
        }

        return collection;
    }

    private object NewObject(Type type)
    {
        var instance = RuntimeHelpers.GetUninitializedObject(type);
        Array.ForEach(type.GetFields(), field => field.SetValue(instance, NewValue(field.FieldType)));
        Array.ForEach(type.GetProperties(), property => property.SetValue(instance, NewValue(property.PropertyType)));
        return instance;
    }

    internal enum Wide : long
    {
        None,
    }

    internal class WithProperties<TA, TB>
    {
        public TA? A { get; set; }

        public TB? B { get; init; }
    }

    internal sealed class WithFields<TA, TB>
    {
#pragma warning disable CS0649 // Reflection sets them.
        public TA? A;
        public TB? B;
#pragma warning restore CS0649
    }

    internal sealed record WithArguments<TA, TB>(TA A, TB B)
    {
        public List<TB> More { get; init; } = [];
    }

    internal sealed class WithInitials<TA, TB>
    {
        public Guid Id { get; set; } = Guid.NewGuid();

        public string Name { get; set; } = "new";

        public decimal? Price { get; set; } = 9.99m;

        public TA[] Array { get; set; } = [];

        public Dictionary<string, TB> Table { get; set; } = [];

        public WithProperties<TA, TB> Inner { get; set; } = new();
    }

    internal sealed class WithBase<TA, TB> : WithProperties<TB, TA>
    {
        public bool IsOpen { get; set; } = true;
    }
}
