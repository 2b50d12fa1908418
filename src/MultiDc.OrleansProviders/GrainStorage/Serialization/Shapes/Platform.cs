using System.Reflection;
using System.Runtime.CompilerServices;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Recognizes the types of .NET and Orleans. Their private fields can change in any release, and users cannot mark them.</summary>
internal static class Platform
{
    private static readonly ConditionalWeakTable<Assembly, string> Products = [];

    public static bool Owns(Type type) => IsDotNet(type) || IsOrleans(type);

    public static bool IsDotNet(Type type) =>
        ProductOf(type) is var product
        && product.StartsWith("Microsoft", StringComparison.Ordinal) && product.Contains(".NET", StringComparison.Ordinal);

    public static bool IsOrleans(Type type) => ProductOf(type) == "Microsoft Orleans";

    // Namespaces would mislead, because applications also have names such as Orleans.ShoppingCart.
    private static string ProductOf(Type type) =>
        Products.GetValue(type.Assembly, static assembly => assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product ?? "");
}
