using System.Reflection;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Finds what in the declaration of a grain class could make a deactivation noticeable.</summary>
internal static class GrainClasses
{
    public const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly Type[] LifecycleInterfaces =
    [
        typeof(IGrainBase), typeof(IDisposable), typeof(IAsyncDisposable), typeof(ILifecycleParticipant<IGrainLifecycle>),
        typeof(IGrainMigrationParticipant),
    ];

    /// <summary>Null if the class only reacts to calls, and its fields keep what its constructor has put there.</summary>
    public static string? FindDoubt(Type grain)
    {
        var hooks = LifecycleInterfaces.Where(grain.IsAssignableTo).SelectMany(one => grain.GetInterfaceMap(one).TargetMethods);
        if (hooks.FirstOrDefault(static one => !one.IsSpecialName && !IsOfOrleans(one.DeclaringType!)) is { } hook)
        {
            return $"it implements {hook.Name}";
        }

        Type[] own = [.. HierarchyOf(grain).Concat(grain.GetInterfaces()).Where(static type => !IsOfOrleans(type))];
        foreach (var field in own.SelectMany(FieldsOf))
        {
            // The code of the class shows whether a private field changes. Any code may change another.
            if (field.FieldType.IsValueType || !(field.IsInitOnly || field.IsPrivate))
            {
                return $"it has the field {field.Name}";
            }
        }

        return new GrainCode(grain, own).FindDoubt();
    }

    public static IEnumerable<Type> HierarchyOf(Type type)
    {
        for (var one = type; one is not null && one != typeof(object); one = one.BaseType)
        {
            yield return one;
        }
    }

    public static FieldInfo[] FieldsOf(Type type) => type.GetFields(Declared & ~BindingFlags.Static);

    public static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    public static bool IsOfOrleans(Type type) => type.Assembly == typeof(Grain).Assembly;
}
