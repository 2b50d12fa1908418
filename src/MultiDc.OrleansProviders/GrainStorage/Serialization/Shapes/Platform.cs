using System.Reflection;
using System.Runtime.CompilerServices;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>Recognizes the types of .NET and Orleans. Their private fields can change in any release, and users cannot mark them.</summary>
internal static class Platform
{
    private static readonly ConditionalWeakTable<Assembly, string> Products = [];

    public static bool Owns(Type type) => Owns(type.Assembly);

    public static bool Owns(Assembly assembly) => IsDotNet(assembly) || IsOrleans(assembly);

    public static bool IsDotNet(Type type) => IsDotNet(type.Assembly);

    public static bool IsOrleans(Type type) => IsOrleans(type.Assembly);

    private static bool IsDotNet(Assembly assembly) =>
        ProductOf(assembly) is var product
        && product.StartsWith("Microsoft", StringComparison.Ordinal) && product.Contains(".NET", StringComparison.Ordinal);

    private static bool IsOrleans(Assembly assembly) => ProductOf(assembly) == "Microsoft Orleans";

    // Namespaces would mislead, because applications also have names such as Orleans.ShoppingCart.
    private static string ProductOf(Assembly assembly) =>
        Products.GetValue(assembly, static one => one.GetCustomAttribute<AssemblyProductAttribute>()?.Product ?? "");
}
