namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>Names types in messages.</summary>
internal static class TypeNames
{
    /// <summary>For example, <c>List&lt;Order&gt;</c>.</summary>
    public static string Short(Type type) =>
        type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Short))}>" : type.Name;
}
