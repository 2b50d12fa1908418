using System.Reflection;

namespace MultiDc.Routing.Settings;

/// <summary>Maps settings to the properties of options classes.</summary>
internal static class SettingTypes
{
    // The element type of a list. Null for everything else.
    public static Type? ElementOf(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IList<>) && type.GenericTypeArguments is [var element]
            ? element
            : null;

    // Whether it is a class of options. The binder checks all other values.
    public static bool HasSettings(Type type) =>
        type.IsClass && type.Namespace?.StartsWith(nameof(MultiDc), StringComparison.Ordinal) == true;

    public static PropertyInfo? Find(Type type, string name) =>
        Array.Find(type.GetProperties(), p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
