using System.Text.Json;

namespace MultiDc.Host.Tests.Commands;

/// <summary>
/// The keys of the application "post". In stream events:orders:b, the first subscriber is absent and three events behind. Event 7.0 is
/// parked for both subscribers, and event 7.1 for one that has unsubscribed. The other streams have nothing to deliver.
/// </summary>
internal static class StoredStreams
{
    public const string First = "00000000-0000-0000-0000-000000000001";
    public const string Second = "00000000-0000-0000-0000-000000000002";
    public const string Gone = "00000000-0000-0000-0000-000000000003";

    /// <param name="text">Appears in the consumer's id and in the exception.</param>
    /// <param name="others">The keys of the other streams.</param>
    public static Dictionary<string, string> Create(string text, params IEnumerable<string> others)
    {
        var all = new Dictionary<string, string>();
        var consumer = $"cart:{text}";
        foreach (var key in others.Append("b"))
        {
            all[Prefix("heads", key)] = Json(
                new { stream = $"events:orders:{key}", last = At(9, 2), events = 6, deletedEvents = 1, bytes = 600, deletedBytes = 100 });
        }

        all[$"{Prefix("events", "b")}{7:D19}.1.300.1000"] = Record(At(5, 0), before: 1, count: 2);
        all[$"{Prefix("events", "b")}{9:D19}.2.600.20000"] = Record(At(7, 1), before: 3, count: 3);
        all["post/global/{post}/consumers/cart/0"] = """1:{"type":"cart","bindings":[{"pattern":"namespace:orders"}]}""";
        all[$"{Prefix("heads", "b")}{new Guid(First):N}"] = Json(
            new { subscriber = new { id = First, consumer, cluster = "eu" }, epoch = 1, cursor = At(7, 1), events = 3, isAbsent = true });
        all[$"{Prefix("heads", "b")}{new Guid(Second):N}"] = Json(
            new { subscriber = new { id = Second, consumer, cluster = (string?)null }, epoch = 1, cursor = At(9, 2), events = 6 });
        Park("b", First, 0);
        Park("b", Second, 0);
        Park("b", Gone, 1);

        // This stream's head has expired.
        Park("ab", Second, 0);
        return all;

        void Park(string key, string subscription, int index)
        {
            var parked = Parked(text, key, subscription, index);
            all[parked.Key] = parked.Value;
        }
    }

    public static KeyValuePair<string, string> Parked(string text, string key, string subscription, int index)
    {
        var header = new
        {
            stream = $"events:orders:{key}", subscription, consumer = $"cart:{text}", isImplicit = subscription == Second,
            position = At(7, index), at = 5000, error = $"System.FormatException: {text}\n   at Cart.OnNextAsync()",
        };
        return new($"{Prefix("parked", key)}{new Guid(subscription):N}/{7:D19}.{index:D5}", $"{Json(header)}\n\u0001x\0\0\0");
    }

    // Each event is the string "tea" as Orleans serializes it, without a request context.
    private static string Record(object previous, int before, int count) =>
        $"{Json(new { previous, events = before, bytes = 100 * before })}\n"
        + string.Concat(Enumerable.Repeat("\u0006H\u0005\u0007tea\0\0\0", count));

    private static object At(long number, int index) => new { number, index };

    private static string Prefix(string kind, string key) => $"post/streams/{kind}/{{multidc.stream/events:orders:{key}}}/";

    private static string Json(object value) => $"1:{JsonSerializer.Serialize(value)}";
}
