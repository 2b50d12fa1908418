using System.Collections;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Operations on collections of any element type.</summary>
internal static class Collections
{
    public static bool IsEmpty(IEnumerable items) => items is ICollection counted ? counted.Count == 0 : !items.Cast<object>().Any();

    public static bool IsMutable(object collection) =>
        collection is not Array && InterfaceOf(collection)?.GetProperty(nameof(IList.IsReadOnly))?.GetValue(collection) is false;

    public static bool TryClear(object collection)
    {
        if (!IsMutable(collection))
        {
            return false;
        }

        InterfaceOf(collection)!.GetMethod(nameof(IList.Clear))!.Invoke(collection, null);
        return true;
    }

    private static Type? InterfaceOf(object collection) =>
        Array.Find(collection.GetType().GetInterfaces(), static one => one.Name == typeof(ICollection<>).Name);
}
