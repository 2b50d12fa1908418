#if RELEASE_0_2_0 || TODAY
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Client;
using MultiDc.Client.Locks;

namespace MultiDc.Upgrade.Client;

/// <summary>Prints each kind of result in the JSON of release 0.2.0, with the options that applications usually have.</summary>
internal static class ResultJson
{
    public static void Print()
    {
        var entry = new KeyValueEntry("cart/42"u8.ToArray(), new byte[] { 0, 255 }, new(3), new(5), 2, new(9));
        var served = new ReadServed(entry, new(6), TimeSpan.FromSeconds(1), new("east"), ReadLevelKind.Linearizable);
        var refused = new ReadRejected(RejectionReason.TooStale, "old", new DatacenterId("west")) { LeaderOrdinal = 2 };
        object[] results =
        [
            entry, served, refused, new ReadServed(null), new Applied(new(5)), new AppliedNumber(new(5), 7), new Unknown("lost"),
            new AppliedBatch(new(5), true, [new(entry), new(Number: 1)]), new AppliedKeepAlive(new(5), [new(9)]),
            new Rejected(RejectionReason.PreconditionFailed, "other") { Revision = new(5) },
            new Rejected(RejectionReason.Overloaded, "busy", new DatacenterId("west")) { RetryAfter = TimeSpan.FromSeconds(2) },
            new ScanPage([entry], ScanToken.Of("shop", default, entry.Key), refused), new LockHolder("Ada", new(5)),
            new ValueRead<int>(new(7, entry), served),
            new WatchBatch(
                new("shop", 1), new(5), [new(entry.Key, entry, null), new(entry.Key, null, new(5))],
                WatchToken.OfShard("shop", 2, 1, new(5))),
            new { Write = (WriteResult)new Applied(new(5)), Read = (ReadResult)served },
        ];
        JsonSerializerOptions[] usual =
        [
            new(),
            new(JsonSerializerDefaults.Web),
            new()
            {
                PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
                DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
                NumberHandling = JsonNumberHandling.WriteAsString,
                Converters = { new JsonStringEnumConverter() },
            },
        ];
        foreach (var options in usual)
        {
#if TODAY
            options.UseMultiDc02Results();
#endif
            Array.ForEach(results, result => Console.WriteLine(JsonSerializer.Serialize(result, options)));
        }
    }
}
#endif
