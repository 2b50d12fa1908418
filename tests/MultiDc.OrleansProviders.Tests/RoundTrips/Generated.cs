using System.Collections.Immutable;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Generates state classes by nesting generic ones, and values of those classes.</summary>
internal static class Generated
{
    private static readonly Type[] Shapes =
        [typeof(Properties<,>), typeof(Fields<,>), typeof(Positional<,>), typeof(Frozen<,>), typeof(Collected<,>), typeof(Statics<,>)];

    private static readonly Dictionary<Type, Func<int, object>> Leaves = new()
    {
        [typeof(bool)] = static n => n > 0,
        [typeof(int)] = static n => -n,
        [typeof(long?)] = static n => (long)n,
        [typeof(double)] = static n => n / 7.0,
        [typeof(decimal)] = static n => n / 7m * 1.0m,
        [typeof(char)] = static n => (char)n,
        [typeof(string)] = static n => n == 3 ? "2026-01-31T12:00:00+02:00" : new string('ж', n),
        [typeof(Mood)] = static n => (Mood)n,
        [typeof(Guid)] = static n => new Guid(n, 0, 0, new byte[8]),
        [typeof(TimeSpan)] = static n => TimeSpan.FromTicks(n),
        [typeof(DateTime)] = static n => Given.Noon.AddDays(n),
        [typeof(DateTimeOffset)] = static n => new DateTimeOffset(Given.Noon).ToOffset(TimeSpan.FromHours(n)),
        [typeof(byte[])] = static n => new byte[n],
        [typeof(int[])] = static n => Enumerable.Range(n, n).ToArray(),
        [typeof(List<int>)] = static n => Enumerable.Range(n, n).ToList(),
        [typeof(IReadOnlyList<int>)] = static n => Enumerable.Range(n, n).ToList(),
        [typeof(HashSet<int>)] = static n => Enumerable.Range(n, n).ToHashSet(),
        [typeof(Queue<int>)] = static n => new Queue<int>(Enumerable.Range(n, n)),
        [typeof(ImmutableList<int>)] = static n => Enumerable.Range(n, n).ToImmutableList(),
        [typeof(Dictionary<int, bool>)] = static n => Enumerable.Range(n, n).ToDictionary(key => key, key => key > 2),
    };

    public static Type Class(Random random, int depth) =>
        Shapes[random.Next(Shapes.Length)].MakeGenericType(Member(random, depth), Member(random, depth));

    public static object Value(Type type, Random random) => Leaves.TryGetValue(type, out var leaf)
        ? leaf(random.Next(4))
        : type.GetConstructors().Single(static one => one.GetParameters().Length == 2)
            .Invoke([.. type.GenericTypeArguments.Select(member => random.Next(3) == 0 ? null : Value(member, random))]);

    public static T Initial<T>(int seed) => (T)Value(typeof(T), new(seed));

    private static Type Member(Random random, int depth) =>
        depth > 0 && random.Next(2) == 0 ? Class(random, depth - 1) : Leaves.Keys.ElementAt(random.Next(Leaves.Count));
}

[GenerateSerializer]
internal enum Mood
{
    Calm,
    Glad,
}

[GenerateSerializer]
internal sealed class Properties<TA, TB>()
{
    public Properties(TA a, TB b) : this() => (A, B) = (a, b);

    [Id(0)]
    public TA A { get; set; } = Generated.Initial<TA>(2);

    [Id(1)]
    public TB B { get; private set; } = Generated.Initial<TB>(3);
}

[GenerateSerializer]
internal sealed class Fields<TA, TB>
{
    [Id(0)]
    public TA A;

    [Id(1)]
    public TB? B;

    public Fields() => A = Generated.Initial<TA>(4);

    public Fields(TA a, TB b) => (A, B) = (a, b);
}

[GenerateSerializer]
internal sealed record Positional<TA, TB>(TA A, TB B);

[GenerateSerializer]
internal sealed class Frozen<TA, TB>(TA a, TB b)
{
    [Id(0)]
    public TA A { get; } = a;

    [Id(1)]
    public TB B { get; } = b;
}

[GenerateSerializer]
internal sealed class Collected<TA, TB>()
{
    public Collected(TA a, TB b) : this() => (A, B) = ([a, a], new() { ["b"] = b });

    [Id(0)]
    public List<TA> A { get; } = [Generated.Initial<TA>(5)];

    [Id(1)]
    public Dictionary<string, TB> B { get; init; } = new(StringComparer.OrdinalIgnoreCase) { ["first"] = Generated.Initial<TB>(6) };
}

[GenerateSerializer]
internal sealed class Statics<TA, TB>()
{
    private static readonly TA SharedA = Generated.Initial<TA>(7);
    private static readonly TB SharedB = Generated.Initial<TB>(8);

    public Statics(TA a, TB b) : this() => (A, B) = (a, b);

    [Id(0)]
    public TA A { get; set; } = SharedA;

    [Id(1)]
    public TB B { get; set; } = SharedB;
}
