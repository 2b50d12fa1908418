namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Matches the names of members without regard to case and underscores, in classes and in stored states.</summary>
internal static class MemberNames
{
    /// <summary>Precedes the name of a field that has its initial value, in ordinary JSON.</summary>
    public const char InitialMark = '#';

    /// <summary>The name in the source code, also for a field that the compiler has generated.</summary>
    public static string InSource(string name) => name.StartsWith('<') ? name.Split('<', '>')[1] : name;

    /// <summary>The same for <c>Total</c>, <c>_total</c>, <c>#total</c> and <c>Order.total</c>.</summary>
    public static string KeyOf(string name) =>
        InSource(name[(name.LastIndexOf('.') + 1)..].TrimStart(InitialMark)).Replace("_", "", StringComparison.Ordinal).ToUpperInvariant();

    public static bool AreAlike(string one, string other) => KeyOf(one) == KeyOf(other);

    /// <summary>True if the field is named after the property, as <c>total</c>, <c>_total</c> and <c>m_total</c> are.</summary>
    public static bool IsBehind(string field, string property) =>
        AreAlike(field.StartsWith("m_", StringComparison.Ordinal) ? field[2..] : field, property);
}
