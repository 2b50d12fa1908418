namespace MultiDc.Client.OrleansInternals;

/// <summary>Recognizes the grain call filters that Orleans provides, such as those for traces.</summary>
internal static class OrleansFilters
{
    // Orleans' nested filter classes only wrap the application's delegates.
    public static bool IsBuiltIn(Type filter) => filter.Assembly == typeof(IClusterClient).Assembly && !filter.IsNested;
}
