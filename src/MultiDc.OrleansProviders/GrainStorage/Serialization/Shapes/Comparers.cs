using System.Collections;
using System.Globalization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Names the comparers of .NET, so that they can be compared and stored without their types.</summary>
internal static class Comparers
{
    public const string Default = "default";

    private const string Ordinal = "ordinal";
    private const string OrdinalIgnoreCase = "ordinal-ignore-case";
    private const string Reference = "reference";
    private const string Culture = "culture";

    public static bool IsComparer(Type type) =>
        type == typeof(IComparer) || type == typeof(IEqualityComparer)
        || (type.IsGenericType && type.GetGenericTypeDefinition() is var one
            && (one == typeof(IComparer<>) || one == typeof(IEqualityComparer<>)));

    /// <summary>The comparer that a collection uses if it is given none.</summary>
    public static object? DefaultOf(Type comparerInterface)
    {
        if (!comparerInterface.IsGenericType)
        {
            return Comparer.Default;
        }

        var owner = comparerInterface.GetGenericTypeDefinition() == typeof(IComparer<>) ? typeof(Comparer<>) : typeof(EqualityComparer<>);
        return owner.MakeGenericType(comparerInterface.GenericTypeArguments).GetProperty(nameof(Comparer<>.Default))!.GetValue(null);
    }

    /// <summary>Null for a comparer of the application.</summary>
    public static string? NameOf(object? comparer)
    {
        if (comparer is null or Comparer)
        {
            return Default;
        }

        if (StringComparer.IsWellKnownOrdinalComparer(comparer as StringComparer, out var ignoresCase))
        {
            return ignoresCase ? OrdinalIgnoreCase : Ordinal;
        }

        if (StringComparer.IsWellKnownCultureAwareComparer(comparer as StringComparer, out var culture, out var options))
        {
            return FormattableString.Invariant($"{Culture}:{culture.Name}:{(int)options}");
        }

        return comparer is ReferenceEqualityComparer ? Reference : null;
    }

    public static object? FromName(string name) => name.Split(':') switch
    {
        [Default] => null,
        [Ordinal] => StringComparer.Ordinal,
        [OrdinalIgnoreCase] => StringComparer.OrdinalIgnoreCase,
        [Reference] => ReferenceEqualityComparer.Instance,
        [Culture, var culture, var options] => CompareInfo.GetCompareInfo(culture).GetStringComparer(Enum.Parse<CompareOptions>(options)),
        _ => throw new FormatException($"There is no comparer named '{name}'."),
    };
}
