using System.Text.Json;
using System.Text.Json.Serialization;

namespace MultiDc.Client.Tests;

/// <summary>Results as text and as JSON.</summary>
public sealed partial class ResultFormTests
{
    private const string EntryJson = """{"key":"cart/42","value":"two","createRevision":3,"modifyRevision":5,"version":2}""";
    private const string EntryText =
        """KeyValueEntry { Key = "cart/42", Value = (3 bytes), CreateRevision = 3, ModifyRevision = 5, Version = 2 }""";

    private static readonly KeyValueEntry Entry = new("cart/42"u8.ToArray(), "two"u8.ToArray(), new(3), new(5), 2);

    [Fact]
    public void Results_print_their_content()
    {
        Assert.Equal("Rejected { Reason = Overloaded, Detail = busy }", new Rejected(RejectionReason.Overloaded, "busy").ToString());
        Assert.Equal(
            $"AppliedBatch {{ Revision = 5, Succeeded = True, Results = [StepResult {{ Entry = {EntryText} }}, "
                + "StepResult { Number = 1 }] }",
            new AppliedBatch(new(5), true, [new(Entry), new(Number: 1)]).ToString());
        Assert.Contains(EntryText, new ReadServed(Entry).ToString());
        Assert.Equal("""WatchEvent { Key = "cart/42", Entry = deleted }""", new WatchEvent(Entry.Key, null, null).ToString());
    }

    [Fact]
    public void A_printed_result_is_one_short_line()
    {
        var large = Entry with { Key = System.Text.Encoding.UTF8.GetBytes("\n" + new string('ä', 5000)) };
        Assert.Contains("Key = (1 bytes)", (Entry with { Key = new byte[] { 0xff } }).ToString());
        Assert.Contains($"Key = \"\\u000a{new string('ä', 50)}...\" (10001 bytes)", large.ToString());
        Assert.EndsWith(", and 90 more] }", new ScanPage([.. Enumerable.Repeat(Entry, 100)], null).ToString());
    }

    [Fact]
    public void Json_names_the_outcome_and_reads_back()
    {
        Same<WriteResult>(new Applied(new(5)), """{"outcome":"applied","revision":5}""");
        Same<WriteResult>(new AppliedNumber(new(5), 7), """{"outcome":"appliedNumber","number":7,"revision":5}""");
        Same<WriteResult>(new Unknown("lost"), """{"outcome":"unknown","detail":"lost"}""");
        Same<WriteResult>(
            new Rejected(RejectionReason.PreconditionFailed, "other") { Revision = new(5) },
            """{"outcome":"rejected","reason":"PreconditionFailed","detail":"other","revision":5,"retryAfter":null}""");
        Same<WriteResult>(
            new AppliedBatch(new(5), false, [new(Entry)]),
            $$"""{"outcome":"appliedBatch","succeeded":false,"results":[{"entry":{{EntryJson}},"number":null}],"revision":5}""");
        Same<ReadResult>(
            new ReadServed(Entry, new(6), null, new("east"), ReadLevelKind.Linearizable),
            $$"""{"outcome":"served","entry":{{EntryJson}},"revision":6,"staleness":null,"datacenter":"east","level":"Linearizable"}""");
        Same<ReadResult>(
            new ReadRejected(RejectionReason.TooStale, "old"),
            """{"outcome":"rejected","reason":"TooStale","detail":"old","retryAfter":null}""");
        Same(
            Entry with { Value = new byte[] { 0xff }, Lease = new(9) },
            """{"key":"cart/42","valueBase64":"/w==","createRevision":3,"modifyRevision":5,"version":2,"lease":9}""");
        Same(new WatchEvent(Entry.Key, null, new(5)), """{"key":"cart/42","entry":null,"previousRevision":5}""");
        var token = ScanToken.Of("shop", default, Entry.Key);
        Same(new ScanPage([Entry], token), $$"""{"entries":[{{EntryJson}}],"next":"{{token}}","rejection":null}""");
        var position = WatchToken.OfShard("shop", 2, 1, new(5));
        Same(position, $"\"{position}\"");

        static void Same<T>(T result, string json)
        {
            Assert.Equal(json, JsonSerializer.Serialize(result, JsonSerializerOptions.Web));
            var read = JsonSerializer.Deserialize<T>(json, JsonSerializerOptions.Web);
            Assert.Equal(result!.ToString(), read!.ToString());
            Assert.Equal(json, JsonSerializer.Serialize(read, JsonSerializerOptions.Web));
        }
    }

    [Fact]
    public void Json_of_release_0_2_0_is_read()
    {
        const string Stored = """
            {"key":"Y2FydC80Mg==","value":"dHdv","createRevision":{"value":3},"modifyRevision":{"value":5},"version":2,
             "lease":{"value":0,"isNone":true}}
            """;
        var entry = JsonSerializer.Deserialize<KeyValueEntry>(Stored, JsonSerializerOptions.Web)!;
        Assert.Equal((EntryText, "two"), (entry.ToString(), entry.ValueText()));
        Assert.Equal(new Applied(new(5)), JsonSerializer.Deserialize<Applied>("""{"Revision":{"Value":5}}"""));
        Assert.Throws<JsonException>(static () => JsonSerializer.Deserialize<KeyValueEntry>("""{"Key":5}"""));
    }

    [Fact]
    public void A_source_generated_context_writes_the_same()
    {
        ReadResult read = new ReadServed(Entry, new(6), null, new("east"));
        Assert.Equal(JsonSerializer.Serialize(read), JsonSerializer.Serialize(read, Generated.Default.ReadResult));
    }

    [JsonSerializable(typeof(ReadResult))]
    private sealed partial class Generated : JsonSerializerContext;
}
