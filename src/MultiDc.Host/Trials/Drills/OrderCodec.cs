using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace MultiDc.Trials.Drills;

/// <summary>
/// Converts between an order and its line, such as <c>rest</c> or <c>drop {"Keyspace":"a"}</c>. Both ends of the pipe run the same
/// executable, so the format may change between releases.
/// </summary>
internal static class OrderCodec
{
    private const string NoArguments = "{}";

    private static readonly JsonSerializerOptions Strict = JsonSerializerOptions.Strict;

    private static readonly Dictionary<string, Type> TypesByName = typeof(Order).Assembly.GetTypes()
        .Where(static type => !type.IsAbstract && type.IsSubclassOf(typeof(Order)))
        .ToDictionary(NameOf);

    public static IEnumerable<Type> Types => TypesByName.Values;

    public static string Format(Order order)
    {
        var name = NameOf(order.GetType());
        var arguments = JsonSerializer.Serialize(order, order.GetType(), Strict);
        return arguments == NoArguments ? name : $"{name} {arguments}";
    }

    public static bool TryParse(string line, [NotNullWhen(true)] out Order? order)
    {
        order = null;
        var parts = line.Split(' ', 2);
        if (!TypesByName.TryGetValue(parts[0], out var type))
        {
            return false;
        }

        try
        {
            order = (Order?)JsonSerializer.Deserialize(parts.ElementAtOrDefault(1) ?? NoArguments, type, Strict);
            return order is not null;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string NameOf(Type type) => JsonNamingPolicy.KebabCaseLower.ConvertName(type.Name[..^nameof(Order).Length]);
}
